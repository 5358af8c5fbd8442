// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockerHealth;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** A cluster with one failing shard, and a cluster node that is used as a single server. */
@Tag("thorough")
class ClusterIncidentsTest {

  private static final String OWN = "{a}";

  @RegisterExtension final Lockers lockers = new Lockers();

  private final CapturedLog log = lockers.closing(new CapturedLog());
  private final RedisCluster cluster = lockers.closing(RedisCluster.start());
  private final ServerNode node = cluster.ownerOf(OWN);
  private final String foreign =
      IntStream.range(0, 100)
          .mapToObj(i -> "key" + i)
          .filter(key -> cluster.ownerOf(key).port() != node.port())
          .findFirst()
          .orElseThrow();

  @BeforeEach
  void preventUnplannedFailovers() {
    FailureDetection.SLOW.applyTo(cluster);
  }

  private List<String> warnings(String text) {
    return log.lines("WARN").stream().filter(line -> line.contains(text)).toList();
  }

  private List<String> recoveries() {
    return log.lines("INFO").stream().filter(line -> line.contains("work again")).toList();
  }

  private static List<String> failuresOf(ReactiveLocker locker) {
    return ((LockerHealth) locker).failedAcquisitions();
  }

  private static LockStoreException errorOf(ReactiveLocker locker, String key) {
    return catchThrowableOfType(
        LockStoreException.class, () -> get(locker.tryWithLock(key, Mono.just(1))));
  }

  @Test
  void failingShardStaysInHealthBesideWorkingOnes() {
    RedisLockStore store = RedisLockStore.create(lockers.client(cluster));
    ReactiveLocker locker = lockers.over(store);
    node.server().configure("maxmemory", "1");

    for (int call = 0; call < 20; call++) {
      assertThat(errorOf(locker, OWN)).isNotNull();
      assertThat(errorOf(locker, foreign)).isNull();
    }

    assertThat(warnings("OOM")).hasSize(1);
    assertThat(recoveries()).isEmpty();
    assertThat(failuresOf(locker)).singleElement().asString().contains("OOM", ":" + node.port());
    node.server().restoreSettings();
    assertThat(errorOf(locker, OWN + "other")).isNull();
    assertThat(failuresOf(locker)).isEmpty();
    await().until(() -> !recoveries().isEmpty());
  }

  @Test
  void workingShardDoesNotEndTheTimeoutsOfAnother() {
    RedisLockStore store = RedisLockStore.create(lockers.client(cluster));
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(2));
    await().atMost(LIMIT).until(() -> errorOf(locker, OWN) == null);
    node.server().pause();
    try {
      assertThat(errorOf(locker, OWN)).isNotNull();
      int ends = recoveries().size();
      await().atMost(LIMIT).until(() -> !failuresOf(locker).isEmpty());

      await().atMost(LIMIT).until(() -> errorOf(locker, foreign) == null);

      assertThat(recoveries()).hasSize(ends);
    } finally {
      node.server().resume();
    }
  }

  @Test
  void nodeOfSeveralShardsWarnsOnConnecting() {
    RedisLockStore store = RedisLockStore.create(node.server().uri());
    ReactiveLocker locker = lockers.over(store);

    get(store.warmUp());

    await().untilAsserted(() -> assertThat(warnings("used as a single server")).hasSize(1));
    assertThat(warnings("used as a single server").get(0))
        .contains("RedisClusterClient", "spring.data.redis.cluster.nodes");
    assertThat(errorOf(locker, foreign).reason()).isEqualTo(Reason.MISUSE);
    assertThat(get(store.warnings().collectList()))
        .singleElement()
        .asString()
        .contains("used as a single server");
  }

  private void assertLocksWithoutWarning(RedisServer server, ReactiveLocker locker) {
    assertThat(errorOf(locker, OWN)).isNull();

    // The query has been answered or denied, and its connection is closed.
    await()
        .atMost(LIMIT)
        .until(
            () ->
                server.commandAsString("INFO", "commandstats").contains("cmdstat_cluster")
                    && !server.commandAsString("CLIENT", "LIST").contains("cmd=cluster"));
    assertThat(warnings("used as a single server")).isEmpty();
  }

  @Test
  void deniedQueryIsSilentAndNotRepeated() {
    RedisServer server = node.server();
    server.command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-cluster");
    server.command("CONFIG", "RESETSTAT");
    ReactiveLocker locker =
        lockers.over(RedisLockStore.create(server.uri().replace("://", "://app:secret@")));
    assertLocksWithoutWarning(server, locker);

    server.command("CLIENT", "KILL", "USER", "app");
    await().atMost(LIMIT).until(() -> errorOf(locker, OWN) == null);

    assertThat(server.commandAsString("INFO", "errorstats")).contains("errorstat_NOPERM:count=1\r");
  }

  @Test
  void nodeThatOwnsAllSlotsIsSilent() {
    RedisServer only =
        lockers.closing(RedisServer.builder().config("cluster-enabled", "yes").start());
    Stream<String> slots = IntStream.range(0, 16_384).mapToObj(String::valueOf);
    only.command(Stream.concat(Stream.of("CLUSTER", "ADDSLOTS"), slots).toArray(String[]::new));
    await()
        .atMost(LIMIT)
        .until(() -> only.commandAsString("CLUSTER", "INFO").contains("cluster_state:ok"));

    only.command("CONFIG", "RESETSTAT");

    assertLocksWithoutWarning(only, lockers.over(RedisLockStore.create(only.uri())));
  }

  @Test
  void storeFollowsFailoverOfItsShardBehindOneAddress() {
    ServerNode successor = cluster.replicasOf(node).get(0);
    FaultProxy address = lockers.closing(FaultProxy.before(node.server()));
    ReactiveLocker locker = lockers.over(RedisLockStore.create(address.uri()));
    Lock held = get(locker.acquire(OWN + "job", Duration.ofHours(1)));

    cluster.failOver(successor);
    address.leadTo(successor.server());

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              LockStoreException error = errorOf(locker, OWN + "order");
              assertThat(error == null || error.isTransient()).as("%s", error).isTrue();
              return error == null;
            });
    assertThat(get(held.release())).isTrue();
  }
}
