// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A node restarted without its files, which the other nodes still list, flagged {@code noaddr}. */
@Tag("thorough")
class NodeWithoutAddressTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(10)).waitAtMost(Duration.ofSeconds(20));

  @RegisterExtension private final Lockers lockers = new Lockers();

  private static void restartWithoutFiles(ServerNode node, ServerNode other) {
    node.server().restartEmpty();
    await()
        .atMost(LIMIT)
        .until(() -> other.server().commandAsString("CLUSTER", "NODES").contains("noaddr"));
  }

  private static String keyOn(RedisCluster cluster, ServerNode node) {
    return IntStream.range(0, 1_000)
        .mapToObj(i -> "order:" + i)
        .filter(key -> cluster.ownerOf(key) == node)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void replicaWithoutAddressDoesNotAffectLocks() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    restartWithoutFiles(cluster.nodes().get(5), cluster.nodes().get(0));
    RedisLockStore store = RedisLockStore.create(lockers.client(cluster));
    ReactiveLocker locker = lockers.over(store);
    for (ServerNode primary : cluster.masters()) {
      get(locker.acquire(keyOn(cluster, primary), OPTIONS).flatMap(Lock::release));
    }

    assertThat(get(store.health()).topology()).isEqualTo("cluster");
  }

  @Test
  void primaryWithoutAddressIsTransientErrorForItsSlotsOnly() {
    RedisCluster cluster =
        lockers.closing(
            RedisCluster.start(
                RedisServer.builder().config("cluster-require-full-coverage", "no")));
    ServerNode lost = cluster.nodes().get(0);
    ServerNode healthy = cluster.nodes().get(1);
    String lostKey = keyOn(cluster, lost);
    String healthyKey = keyOn(cluster, healthy);
    // Kill its replica, which would otherwise take over.
    cluster.nodes().get(3).server().kill();
    restartWithoutFiles(lost, healthy);
    ReactiveLocker locker = lockers.on(cluster);

    assertThat(get(locker.acquire(healthyKey, OPTIONS).flatMap(Lock::release))).isTrue();
    assertThatExceptionOfType(LockStoreException.class)
        .isThrownBy(() -> get(locker.tryAcquire(lostKey, OPTIONS)))
        .satisfies(
            e -> assertThat(e.reason()).isIn(Reason.SERVER_STATE, Reason.UNAVAILABLE),
            e -> assertThat(e.isTransient()).isTrue(),
            e -> assertThat(e).rootCause().isNotInstanceOf(NullPointerException.class));
  }
}
