// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.lettuce.core.cluster.models.partitions.Partitions;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.HashSlots;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns once if the single server of a store is one of several primaries of a cluster. */
final class ClusterWarning {

  private static final Logger LOG = LoggerFactory.getLogger("io.monolock.redis.RedisLockStore");

  /** Bounds the search, which runs on an event loop. It may miss a shard with very few slots. */
  private static final int MAX_KEYS = 1_000;

  private final Servers servers;
  private final String unusedKey;
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  ClusterWarning(Servers servers, String unusedKey) {
    this.servers = servers;
    this.unusedKey = unusedKey;
  }

  /** Asks a node that runs in cluster mode. Stays silent if it does not list the nodes. */
  void check(PipelinedConnection node) {
    if (!hasWarned.get()) {
      CompletableFuture<?> unused =
          node.<String>send(redis -> redis.clusterNodes())
              .thenApply(nodes -> keyOfOtherShard(ClusterPartitionParser.parse(nodes)))
              .thenAccept(key -> key.ifPresent(foreign -> warnIfRedirected(node, foreign)));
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
        .mapToObj(number -> unusedKey + number)
        .filter(key -> others.stream().anyMatch(node -> node.hasSlot(HashSlots.of(key))))
        .findFirst();
  }

  /** A proxy may list the nodes behind it, and still serve all their keys. */
  private void warnIfRedirected(PipelinedConnection node, String key) {
    CompletableFuture<?> unused =
        node.<Long>send(redis -> redis.pttl(key))
            .whenComplete(
                (ttl, e) -> {
                  if (e != null && ErrorReply.isRedirection(e) && !hasWarned.getAndSet(true)) {
                    LOG.warn(
                        "{} is used as a single server, but other primaries of its cluster own"
                            + " hash slots, so locks on their keys will fail; {}",
                        servers.describe(),
                        ErrorReply.USE_CLUSTER_CLIENT);
                  }
                });
  }
}
