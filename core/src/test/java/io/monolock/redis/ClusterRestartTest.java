// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Flux;

/** A primary without a replica restarts, which no change of the topology announces. */
@Tag("thorough")
class ClusterRestartTest {

  /** No refresh is due during a test. */
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  private static final Duration LIMIT = Duration.ofSeconds(30);

  @RegisterExtension final Lockers lockers = new Lockers();

  @Test
  void holderLearnsOfRestartWhileAnotherShardStaysDown() {
    RedisCluster cluster =
        lockers.closing(
            RedisCluster.start(
                RedisServer.builder().config("cluster-require-full-coverage", "no")));
    ServerNode restarting = cluster.ownerOf("a");
    ServerNode dead = cluster.ownerOf("b");
    ServerNode healthy = cluster.ownerOf("c");
    assertThat(List.of(restarting, dead, healthy)).doesNotHaveDuplicates();
    ReactiveLocker locker =
        lockers.over(RedisLockStore.create(lockers.client(cluster)), Duration.ofSeconds(2));
    Lock leader = locker.acquire("{a}:leader", OPTIONS).block(LIMIT);
    List<Lock> others =
        Flux.range(0, 3_000)
            .flatMap(i -> locker.acquire("{b}:" + i, OPTIONS))
            .collectList()
            .block(LIMIT);

    Stream.concat(
            Stream.of(restarting, dead).flatMap(node -> cluster.replicasOf(node).stream()),
            Stream.of(restarting, dead))
        .toList()
        .forEach(node -> node.server().kill());
    await()
        .atMost(LIMIT)
        .until(
            () ->
                healthy.server().commandAsString("CLUSTER", "INFO").contains("cluster_state:fail"));
    restarting.server().restart();

    await().atMost(LIMIT).until(() -> !leader.isValid());
    assertThat(others).allMatch(Lock::isValid);
  }
}
