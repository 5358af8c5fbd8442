// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.test.RedisMasters;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Released keys are free on all members, including members that the majority did not need. */
@Tag("thorough")
class MemberCleanupTest extends QuorumTestBase {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofMinutes(10)).waitAtMost(LIMIT);

  MemberCleanupTest(RedisMasters masters) {
    super(masters);
  }

  /** Acquires and releases each key. */
  private static void lockAndRelease(Flux<String> keys, int concurrency, ReactiveLocker locker) {
    keys.flatMap(key -> locker.withLock(key, OPTIONS, lock -> Mono.just("done")), concurrency)
        .blockLast(Duration.ofSeconds(60));
  }

  private void awaitNoKeysOnAnyMember() {
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(Stream.of(1, 2, 3).map(member -> locksAt(member).size()))
                    .as("keys left behind at members 1, 2 and 3")
                    .containsExactly(0, 0, 0));
  }

  @Test
  void locksLeaveNoKeysEvenIfConnectionsToMemberBreak() {
    ReactiveLocker locker = locker();
    lockAndRelease(Flux.range(0, 200).map(i -> "order:" + i), 20, locker);
    awaitNoKeysOnAnyMember();

    for (int round = 0; round < 5; round++) {
      String name = "round:" + round + ":";
      server(3).command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
      lockAndRelease(Flux.range(0, 100).map(i -> name + i), 10, locker);
    }

    awaitNoKeysOnAnyMember();
  }

  @Test
  void grantArrivingAfterReleaseIsReleased() throws Exception {
    try (AttemptBlockingProxy attempts = new AttemptBlockingProxy(server(3), "order:1")) {
      ReactiveLocker other =
          locker(store(List.of(server(1).uri(), server(2).uri(), attempts.uri())));
      Lock held = get(locker().acquire("order:1", OPTIONS));
      CompletableFuture<Lock> waiter = other.acquire("order:1", OPTIONS).toFuture();
      attempts.awaitPassed();

      attempts.hold();
      get(held.release());
      Lock granted = waiter.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
      attempts.awaitHeld();
      assertThat(get(granted.release())).isTrue();
      attempts.resume();

      awaitNoKeysOnAnyMember();
    }
  }

  @Test
  void keyRestoredByPartialExtendIsReleasedWithAllKeys() {
    QuorumLockStore store = store(List.of(server(1).uri(), server(2).uri(), server(3).uri()));
    ReactiveLocker locker = locker(store); // also closes the store
    LockKeys both = LockKeys.of(List.of("a", "b"));
    String token = "Alice-Alice-Alice-Alic";
    Duration ttl = Duration.ofMinutes(5);
    assertThat(get(store.acquire(new AcquireRequest(both, token, "", ttl, false))))
        .isInstanceOf(Grant.Granted.class);
    restartEmpty(1);
    await()
        .untilAsserted(
            () -> {
              assertThat(get(store.extend(new ExtendRequest(LockKeys.of("a"), token, ttl))))
                  .isTrue();
              assertThat(locksAt(1)).containsExactly("a");
            });

    assertThat(get(store.release(new ReleaseRequest(both, token, Duration.ZERO)))).isTrue();

    awaitNoKeysOnAnyMember();
    assertThat(get(locker.tryAcquire("b", OPTIONS).hasElement())).isTrue();
  }
}
