// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.protocol.ProtocolVersion;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.MonitorClient;
import io.monolock.redis.primary.SentinelMonitor;
import io.monolock.redis.primary.policy.Observation.Vote;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisSentinels;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** A Sentinel failover after which the former primary stays writable. */
class PlannedFailoverTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisSentinels group = lockers.closing(RedisSentinels.start());

  private RedisURI uriOfUser(String... permissions) {
    for (ServerNode sentinel : group.sentinels()) {
      sentinel
          .server()
          .command(
              Stream.concat(
                      Stream.of("ACL", "SETUSER", "app", "on", ">secret"), Stream.of(permissions))
                  .toArray(String[]::new));
    }
    RedisURI uri = RedisURI.create(group.uri());
    uri.getSentinels()
        .replaceAll(each -> RedisURI.builder(each).withAuthentication("app", "secret").build());
    return uri;
  }

  @Test
  void everyKindOfStoreLeavesTheFormerPrimaryWhileItIsStillWritable() {
    FailureDetection.SLOW.applyTo(group);
    RedisClient client = lockers.closing(RedisClient.create(group.uri()));
    RedisURI uri = RedisURI.create(group.uri());
    RedisClient resp2 = lockers.client();
    resp2.setOptions(ClientOptions.builder().protocolVersion(ProtocolVersion.RESP2).build());
    List<RedisLockStore> stores =
        List.of(
            RedisLockStore.create(client),
            RedisLockStore.create(resp2, uri),
            RedisLockStore.create(client, uriOfUser("+sentinel|get-master-addr-by-name")));
    List<ReactiveLocker> instances = stores.stream().map(lockers::over).toList();
    stores.forEach(store -> get(store.warmUp()));
    List<CompletableFuture<String>> changes =
        stores.stream()
            .map(
                store ->
                    store
                        .events()
                        .ofType(PrimaryChanged.class)
                        .map(PrimaryChanged::primary)
                        .next()
                        .toFuture())
            .toList();
    // Keeps the former primary writable however slowly this test runs.
    group
        .master()
        .server()
        .command(
            "ACL",
            "SETUSER",
            "" + group.master().server().command("ACL", "WHOAMI"),
            "-slaveof",
            "-replicaof");

    ServerNode former = group.beginPlannedFailover();

    ServerNode promoted = group.master();
    changes.forEach(
        change ->
            assertThat(change)
                .succeedsWithin(LIMIT)
                .isEqualTo(promoted.host() + ":" + promoted.port()));
    assertThat(instances.stream().map(each -> get(each.tryAcquire("job", OPTIONS).hasElement())))
        .containsExactly(true, false, false);
    assertThat(former.server().commandAsString("INFO", "replication")).contains("role:master");
    assertThat(former.server().commandAsLong("EXISTS", "job")).isZero();
  }

  @Test
  @Tag("thorough")
  void failoverEventsTriggerAQueryWithoutPolling() {
    AtomicInteger events = new AtomicInteger();
    ServerNode observer = group.sentinels().get(1);
    MonitorClient client = new MonitorClient(lockers.client(), new Connector());
    lockers.closing(() -> client.close().join());
    SentinelMonitor sentinel =
        new SentinelMonitor(
            client,
            RedisURI.create(observer.uri()),
            0,
            group.masterName(),
            events::incrementAndGet);
    lockers.closing(() -> get(sentinel.close()));
    Mono<Long> currentEpoch = sentinel.observe().cast(Vote.class).map(Vote::epoch);
    long epoch = get(currentEpoch.retry(5));
    await().atMost(LIMIT).until(() -> subscribers(observer) == 1);

    group.beginPlannedFailover();

    await().atMost(LIMIT).until(() -> events.get() > 0);
    assertThat(get(currentEpoch)).isGreaterThan(epoch);
  }

  @Test
  @Tag("thorough")
  void subscriptionIsRestoredAfterADisconnectAndEndsWithTheStore() {
    ServerNode sentinel = group.sentinels().get(0);
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), uriOfUser("+@all", "&*")));
    get(store.warmUp());
    await().atMost(LIMIT).until(() -> subscribers(sentinel) == 1);

    sentinel.server().command("CLIENT", "KILL", "USER", "app");
    await().atMost(LIMIT).until(() -> subscribers(sentinel) == 1);

    get(store.close());
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(sentinel.server().commandAsString("CLIENT", "LIST"))
                    .doesNotContain("user=app"));
  }

  @Test
  @Tag("thorough")
  void wrongPrimaryNameAndMissingPermissionAreReported() {
    RedisClient client = lockers.client();
    RedisLockStore misnamed =
        lockers.store(RedisLockStore.create(client, RedisURI.create(group.uri() + "-typo")));
    RedisLockStore denied = lockers.store(RedisLockStore.create(client, uriOfUser("-@all")));

    assertThat(RedisStoreTestBase.failure(misnamed.warmUp()))
        .hasMessageContaining("does not monitor a master named monolock-typo");
    assertThat(RedisStoreTestBase.failure(denied.warmUp()).reason()).isEqualTo(Reason.PERMISSION);
  }

  private static long subscribers(ServerNode sentinel) {
    return sentinel
        .server()
        .commandAsString("CLIENT", "LIST")
        .lines()
        .filter(line -> line.contains(" sub=2 "))
        .count();
  }
}
