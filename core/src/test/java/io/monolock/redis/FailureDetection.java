// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;

/** How soon Sentinels and cluster nodes consider a silent server failed. */
enum FailureDetection {
  /** The setting of the fixtures, which keeps failover tests short. */
  FAST("1000"),

  /** For tests in which no primary fails: a pause of the machine causes no failover. */
  SLOW("10000");

  private final String millis;

  FailureDetection(String millis) {
    this.millis = millis;
  }

  void applyTo(RedisSentinels group) {
    for (ServerNode sentinel : group.sentinels()) {
      sentinel
          .server()
          .command("SENTINEL", "SET", group.masterName(), "down-after-milliseconds", millis);
    }
    group.awaitSettled();
  }

  void applyTo(RedisCluster cluster) {
    cluster.nodes().forEach(node -> node.server().configure("cluster-node-timeout", millis));
    cluster.awaitSettled();
  }
}
