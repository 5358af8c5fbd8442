// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.KeepAlive;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Topology;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Connections that a firewall drops while they are idle. */
class IdleConnectionTest {

  private static final LockKeys KEY = LockKeys.of("job");
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());
  private final FaultProxy firewall = lockers.closing(FaultProxy.before(server));
  private final RedisLockStore store =
      lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(firewall.uri())));

  private PipelinedConnection connection() {
    return get(store.topology.primaries().next().flatMap(Commands::whenReady));
  }

  @Test
  void singleAttemptsSurviveAReset() {
    ReactiveLocker locker = lockers.over(store);
    get(store.warmUp());

    for (LockOptions mode :
        List.of(OPTIONS, OPTIONS.fair(true), OPTIONS.shared(true), OPTIONS.permits(2))) {
      firewall.forgetConnections(true);
      assertThat(get(locker.tryWithLock("job", mode, Mono.just("ran")))).isEqualTo("ran");
      await().atMost(LIMIT).until(() -> locker.activity().isEmpty());
    }
  }

  @Test
  @Tag("thorough")
  void singleAttemptSurvivesASilentConnection() {
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(2));
    get(store.warmUp());

    firewall.forgetConnections(false);

    Lock lock = get(locker.tryAcquire("job", OPTIONS));
    assertThat(server.commandAsString("GET", "job")).isEqualTo(lock.token());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void immediateRetryAvoidsEveryDeadConnection(boolean reset) {
    get(store.warmUp());
    Disposable waiter = store.wakeUps(KEY, null).subscribe();
    await().atMost(LIMIT).until(() -> get(store.health()).wakeUps().isPresent());
    firewall.forgetConnections(reset);

    Mono<Grant> attempt =
        Mono.defer(
            () ->
                store.acquire(
                    new AcquireRequest(KEY, RedisStoreTestBase.ALICE, "", OPTIONS.ttl(), false)));
    CompletableFuture<Grant> grant = attempt.retry(1).toFuture();
    if (!reset) {
      ((ReconnectingConnection) store.topology.route("job", Topology.Purpose.ATTEMPT))
          .onTimeout(Duration.ZERO);
    }

    assertThat(grant).succeedsWithin(Duration.ofSeconds(15)).isInstanceOf(Grant.Granted.class);
    waiter.dispose();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("thorough")
  void singleAttemptSurvivesWhenTheSentinelConnectionsAreDeadToo(boolean reset) {
    RedisSentinels group = lockers.closing(RedisSentinels.startBehindProxies());
    RedisLockStore watched = RedisLockStore.create(lockers.client(), RedisURI.create(group.uri()));
    ReactiveLocker locker = lockers.over(watched, Duration.ofSeconds(reset ? 10 : 5));
    get(watched.warmUp());

    for (ServerNode sentinel : group.sentinels()) {
      // The Sentinels lose their connections too, which must not start a failover.
      sentinel
          .server()
          .command("SENTINEL", "SET", group.masterName(), "down-after-milliseconds", "60000");
      sentinel.proxy().forgetConnections(reset);
    }
    group.master().proxy().forgetConnections(reset);
    // So do the replicas, without which no grant would count.
    group
        .replicas()
        .forEach(replica -> replica.server().command("CLIENT", "KILL", "TYPE", "master"));
    group.master().server().awaitReplicas(2);

    assertThat(get(locker.tryWithLock("job", OPTIONS, Mono.just("ran")))).isEqualTo("ran");
  }

  @Test
  void keepAliveFallsBackToAScriptWithoutPermissionForPing() {
    server.command("ACL", "SETUSER", "default", "-ping");
    PipelinedConnection connection = connection();
    KeepAlive keepAlive = new KeepAlive(connection);
    server.command("CONFIG", "RESETSTAT");

    for (int tick = 0; tick < 3; tick++) {
      keepAlive.tick();
      // Replies arrive in order; this one bypasses the connection's record of activity.
      RedisFuture<Long> barrier = connection.lettuce.async().dbsize();
      connection.runOnEventLoop(connection.lettuce::flushCommands);
      assertThat(barrier.toCompletableFuture()).succeedsWithin(LIMIT);
    }

    assertThat(server.commandAsString("INFO", "commandstats")).contains("cmdstat_eval:");
    assertThat(connection.isOpen()).isTrue();
  }

  @Test
  void keepAliveWithoutReplyClosesConnection() {
    PipelinedConnection connection = connection();
    KeepAlive keepAlive = new KeepAlive(connection);
    firewall.forgetConnections(false);

    keepAlive.tick();
    assertThat(connection.isOpen()).isTrue();
    keepAlive.tick();

    assertThat(connection.isOpen()).isFalse();
  }

  @Test
  @Tag("thorough")
  void idleConnectionIsPinged() {
    get(store.warmUp());
    server.command("CONFIG", "RESETSTAT");

    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(server.commandAsString("INFO", "commandstats"))
                    .contains("cmdstat_ping:"));
    assertThat(firewall.accepted()).isOne();
  }
}
