// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockStore;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** A primary without a replica restarts, which no change of the topology announces. */
@Tag("thorough")
class ClusterRestartTest {

  /** No refresh is due during a test. */
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  private static final Duration LIMIT = Duration.ofSeconds(30);

  @RegisterExtension final Lockers lockers = new Lockers();

  private final AtomicInteger failedChecks = new AtomicInteger();

  private LockStore countingFailedChecks(LockStore redis) {
    return new DelegatingLockStore(redis) {
      @Override
      public Mono<Boolean> extend(ExtendRequest request) {
        return redis.extend(request).doOnError(e -> failedChecks.incrementAndGet());
      }
    };
  }

  private static List<Lock> acquireMany(ReactiveLocker locker, String prefix) {
    return Flux.range(0, 1_500)
        .flatMap(i -> locker.acquire(prefix + i, OPTIONS))
        .collectList()
        .block(LIMIT);
  }

  /** If they hang first, all checks fail with the healthy node's CLUSTERDOWN. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void holderLearnsOfRestartWhileAnotherShardStaysDown(boolean hangsFirst) {
    RedisCluster cluster =
        lockers.closing(
            RedisCluster.start(
                RedisServer.builder().config("cluster-require-full-coverage", "no")));
    ServerNode restarting = cluster.ownerOf("a");
    ServerNode dead = cluster.ownerOf("b");
    ServerNode healthy = cluster.ownerOf("c");
    assertThat(List.of(restarting, dead, healthy)).doesNotHaveDuplicates();
    ReactiveLocker locker =
        lockers.over(
            countingFailedChecks(RedisLockStore.create(lockers.client(cluster))),
            Duration.ofSeconds(2));
    List<Lock> others = new ArrayList<>(acquireMany(locker, "{b}:older:"));
    Lock leader = locker.acquire("{a}:leader", OPTIONS).block(LIMIT);
    others.addAll(acquireMany(locker, "{b}:younger:"));

    List<ServerNode> failing = List.of(restarting, dead);
    failing.stream()
        .flatMap(node -> cluster.replicasOf(node).stream())
        .toList()
        .forEach(replica -> replica.server().kill());
    failing.stream()
        .map(ServerNode::server)
        .forEach(hangsFirst ? RedisServer::pause : RedisServer::kill);
    await()
        .atMost(LIMIT)
        .until(
            () ->
                healthy.server().commandAsString("CLUSTER", "INFO").contains("cluster_state:fail"));
    failing.forEach(node -> node.server().kill());
    await().atMost(LIMIT).until(() -> failedChecks.get() > others.size());
    restarting.server().restart();

    await().atMost(LIMIT).until(() -> !leader.isValid());
    assertThat(others).allMatch(Lock::isValid);
  }
}
