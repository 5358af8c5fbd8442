// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.lettuce.core.cluster.models.partitions.Partitions;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import io.monolock.redis.connection.ConnectionFactory;
import io.monolock.redis.connection.MonitorConnection;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.HashSlots;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;

/** Warns once if the single server of a store is one of several primaries of a cluster. */
final class ClusterWarning {

  private static final Logger LOG = LoggerFactory.getLogger(ClusterWarning.class);

  /** Bounds the search, which runs on an event loop. It may miss a shard with very few slots. */
  private static final int MAX_KEYS = 1_000;

  private final Servers servers;
  private final String keyPrefix;
  private final AtomicBoolean hasAsked = new AtomicBoolean();
  private volatile @Nullable String warning;

  ClusterWarning(Servers servers, String keyPrefix) {
    this.servers = servers;
    this.keyPrefix = keyPrefix;
  }

  /**
   * Asks a node that runs in cluster mode, and stays silent if that fails. It asks only once,
   * because a denial adds to the ACL log. It uses a connection of its own, because a proxy may
   * close it at an unknown command.
   */
  void check(ConnectionFactory node) {
    if (!hasAsked.getAndSet(true)) {
      MonitorConnection connection = new MonitorConnection(node);
      connection
          .query(open -> open.<String>send(redis -> redis.clusterNodes()))
          .flatMap(nodes -> Mono.justOrEmpty(keyOfOtherShard(ClusterPartitionParser.parse(nodes))))
          // A proxy may list the nodes behind it, and still serve all their keys.
          .flatMap(key -> connection.query(open -> open.<Long>send(redis -> redis.pttl(key))))
          .doOnError(ErrorReply::isRedirection, e -> warn())
          .onErrorComplete()
          .then(connection.close())
          .subscribe(done -> {}, e -> LOG.debug("Could not close the connection", e));
    }
  }

  private Optional<String> keyOfOtherShard(Partitions nodes) {
    RedisClusterNode self =
        nodes.stream().filter(node -> node.is(NodeFlag.MYSELF)).findFirst().orElseThrow();
    List<RedisClusterNode> others =
        nodes.stream()
            .filter(node -> !node.hasNoSlots() && !node.equals(self))
            .filter(node -> !node.getNodeId().equals(self.getSlaveOf()))
            .toList();
    return IntStream.range(0, others.isEmpty() ? 0 : MAX_KEYS)
        .mapToObj(number -> keyPrefix + "monolock:slot" + number)
        .filter(key -> others.stream().anyMatch(node -> node.hasSlot(HashSlots.of(key))))
        .findFirst();
  }

  private void warn() {
    warning =
        servers.describe()
            + " is used as a single server, but other primaries of its cluster own hash slots, so"
            + " locks on their keys will fail; "
            + ErrorReply.USE_CLUSTER_CLIENT;
    LOG.warn("{}", warning);
  }

  /** Emits the warning, once it has been logged. */
  Mono<String> warning() {
    return Mono.fromSupplier(() -> warning);
  }
}
