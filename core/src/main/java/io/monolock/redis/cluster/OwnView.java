// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.cluster;

import io.lettuce.core.cluster.models.partitions.ClusterPartitionParser;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode;
import io.lettuce.core.cluster.models.partitions.RedisClusterNode.NodeFlag;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.durability.Observation.Verdict;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A primary's view of its own place in the cluster. It can be trusted during a partition, because a
 * node is flagged as failed only once a majority of the primaries agrees.
 */
record OwnView(RedisClusterNode self, List<RedisClusterNode> nodes) {

  static CompletableFuture<OwnView> of(PipelinedConnection primary) {
    return primary.<String>send(redis -> redis.clusterNodes()).thenApply(OwnView::parse);
  }

  static OwnView parse(String reply) {
    List<RedisClusterNode> nodes = List.copyOf(ClusterPartitionParser.parse(reply));
    return new OwnView(
        nodes.stream().filter(node -> node.is(NodeFlag.MYSELF)).findFirst().orElseThrow(), nodes);
  }

  List<RedisClusterNode> replicas() {
    return nodes.stream().filter(node -> self.getNodeId().equals(node.getSlaveOf())).toList();
  }

  Verdict verdict() {
    List<RedisClusterNode> owners = nodes.stream().filter(node -> !node.hasNoSlots()).toList();
    long reached =
        owners.stream()
            .filter(RedisClusterNode::isConnected)
            .filter(node -> !node.is(NodeFlag.EVENTUAL_FAIL) && !node.is(NodeFlag.FAIL))
            .count();
    if (!self.is(NodeFlag.UPSTREAM) || reached <= owners.size() / 2) {
      return Verdict.DOUBTED;
    }
    return replicas().stream().allMatch(replica -> replica.is(NodeFlag.FAIL))
        ? Verdict.REPLICAS_FAILED
        : Verdict.UNCHALLENGED;
  }
}
