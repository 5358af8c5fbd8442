// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import io.monolock.test.FaultProxy;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** A call that has timed out is not sent again when its rejection arrives at last. */
@ExtendWith(RedisExtension.class)
class TimedOutCallTest {
  private static final String TOKEN = "t".repeat(LockStore.TOKEN_LENGTH);
  private static final Duration TTL = Duration.ofMinutes(5);
  private static final LockKeys KEY = LockKeys.of("a");

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server;

  TimedOutCallTest(RedisServer server) {
    this.server = server;
  }

  private RedisLockStore storeBehind(FaultProxy proxy) {
    return lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));
  }

  private static void assertLateReleaseFailsAsTransient(RedisLockStore store, FaultProxy proxy) {
    HeldReplies rejection = proxy.holdReplies();
    CompletableFuture<Boolean> release =
        store.release(new ReleaseRequest(KEY, TOKEN, Duration.ZERO)).toFuture();
    await().atMost(LIMIT).until(rejection::isHolding);

    store.resends.onTimeout(Duration.ZERO); // Unlike overdue, this keeps the silent connection.
    rejection.release();

    assertThat(release)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(StoreFailure.class, e -> assertThat(e.isTransient()).isTrue());
  }

  @Test
  void releaseIsNotResentAfterScriptCacheMiss() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    RedisLockStore store = storeBehind(proxy);
    get(store.acquire(new AcquireRequest(KEY, TOKEN, "", TTL, false)));
    server.command("SCRIPT", "FLUSH");

    assertLateReleaseFailsAsTransient(store, proxy);

    assertThat(get(store.remaining(KEY, TOKEN))).isPositive();
    assertThat(get(store.release(new ReleaseRequest(KEY, TOKEN, Duration.ZERO)))).isTrue();
  }

  @Test
  @Tag("thorough")
  void releaseIsNotRedirected() {
    RedisCluster cluster = lockers.closing(RedisCluster.startBehindProxies());
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(cluster)));
    get(store.acquire(new AcquireRequest(KEY, TOKEN, "", TTL, false)));
    ServerNode source = cluster.ownerOf("a");
    cluster.migrate(
        cluster.slotOf("a"),
        cluster.masters().stream().filter(node -> !node.equals(source)).findAny().orElseThrow());

    assertLateReleaseFailsAsTransient(store, source.proxy());

    assertThat(get(store.remaining(KEY, TOKEN))).isPositive();
  }

  @Test
  @Tag("thorough")
  void slowServerWithEmptyScriptCacheGrantsAndReleases() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    RedisLockStore store = storeBehind(proxy);
    get(store.warmUp());
    ReactiveLocker locker = lockers.over(store, Duration.ofMillis(400));
    server.command("SCRIPT", "FLUSH");
    proxy.delayReplies(Duration.ofMillis(600));
    // Other replies keep arriving, so that the connection is slow rather than silent.
    Disposable traffic =
        Flux.interval(Duration.ofMillis(20))
            .flatMap(tick -> store.inspect("other").onErrorComplete())
            .subscribe();
    lockers.closing(traffic::dispose);
    get(store.inspect("other"));

    get(locker.withLock("a", LockOptions.of(TTL).waitAtMost(LIMIT), Mono.just("done")));

    await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "a") == 0);
  }
}
