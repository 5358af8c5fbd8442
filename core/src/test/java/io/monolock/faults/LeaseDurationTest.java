// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** Checks how long a lease lasts, in Redis and for its holder. */
@Tag("thorough")
class LeaseDurationTest extends LockerBehindProxy {

  LeaseDurationTest(RedisServer server) {
    super(server);
  }

  /**
   * Starts waiting for a key that another client holds, and advances the clock by twice the TTL.
   */
  private CompletableFuture<Lock> waitLongerThanTtl() {
    server.command("SET", "key", "another client", "PX", "600000");
    CompletableFuture<Lock> waiter =
        locker.acquire("key", OPTIONS.waitAtMost(Duration.ofMinutes(10))).toFuture();
    await().until(() -> sent.scripts() > 1);
    clock.skip(OPTIONS.ttl().multipliedBy(2));
    return waiter;
  }

  private Lock acquire(LockOptions options) {
    return locker.acquire("key", options).block(LIMIT);
  }

  @ParameterizedTest
  @ValueSource(ints = {32, 300, 365})
  void leasesOfUpToOneYearLastTheirFullTtl(int days) {
    Duration ttl = Duration.ofDays(days);

    Lock lock = acquire(LockOptions.of(ttl));

    assertThat(pttl("key")).isBetween(ttl.minus(LIMIT).toMillis(), ttl.toMillis());
    assertThat(lock.remaining()).isBetween(ttl.multipliedBy(99).dividedBy(100).minus(LIMIT), ttl);
    lock.extend(ttl).block(LIMIT);
    assertThat(pttl("key")).isBetween(ttl.minus(LIMIT).toMillis(), ttl.toMillis());
    CompletableFuture<Object> loss = lock.keepAlive().toFuture();
    assertThat(releaseWithRetry(lock)).isTrue();
    await().until(loss::isCompletedExceptionally);
  }

  @Test
  void maxHoldBelowTtlShortensKeyLifetime() {
    Duration maxHold = Duration.ofMinutes(5);

    Lock lock = acquire(LockOptions.forScope(LockOptions.of(Duration.ofHours(1)).maxHold(maxHold)));

    assertThat(pttl("key")).isBetween(maxHold.minus(LIMIT).toMillis(), maxHold.toMillis());
    assertThat(releaseWithRetry(lock)).isTrue();
  }

  @Test
  void outOfRangeTtlIsRejectedWithoutCommand() {
    Lock lock = acquire(LockOptions.of(Duration.ofSeconds(30)));
    long scripts = sent.scripts();

    for (Duration ttl :
        new Duration[] {
          Duration.ofDays(365).plusMillis(1),
          Duration.ofMillis(Long.MAX_VALUE),
          Duration.ofSeconds(Long.MAX_VALUE),
          Duration.ofDays(365_000_000),
          Duration.ofMillis(10).minusNanos(1),
          Duration.ofNanos(999_999),
          Duration.ZERO,
          Duration.ofMillis(-1),
          Duration.ofSeconds(Long.MIN_VALUE)
        }) {
      assertThatThrownBy(() -> locker.acquire("other", ttl))
          .isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> lock.extend(ttl)).isInstanceOf(IllegalArgumentException.class);
    }

    assertThat(sent.scripts()).isEqualTo(scripts);
    assertThat(pttl("key")).isPositive();
  }

  @Test
  void fractionalMillisecondsAreRoundedUp() {
    Lock lock = acquire(LockOptions.of(Duration.ofMillis(59_999).plusNanos(1)));

    lock.extend(Duration.ofMillis(60_000).plusNanos(1)).block(LIMIT);

    assertThat(sent.lastExtension("key")).isEqualTo("60001");
    assertThat(releaseWithRetry(lock)).isTrue();
  }

  @Test
  void waiterGetsFullTtlAfterWaitingLongerThanTtl() {
    CompletableFuture<Lock> waiter = waitLongerThanTtl();

    server.command("DEL", "key");

    Lock lock = Mono.fromFuture(waiter).block(LIMIT);
    assertThat(pttl("key")).isBetween(40_000L, 60_000L);
    assertThat(lock.remaining()).isBetween(Duration.ofSeconds(40), OPTIONS.ttl());
    lock.release().block(LIMIT);
  }

  @Test
  void waiterTimesOutAtWaitAtMostBeforeHolderExpires() {
    server.command("SET", "key", "another client", "PX", "60000");
    long begin = System.nanoTime();

    assertThatThrownBy(
            () ->
                acquire(LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ofMillis(400))))
        .isInstanceOf(LockNotAcquiredException.class);

    assertThat(Duration.ofNanos(System.nanoTime() - begin))
        .isBetween(Duration.ofMillis(390), Duration.ofSeconds(5));
  }

  @Test
  void replyDelayReducesValidityButWaitTimeDoesNot() {
    proxy.delayReplies(Duration.ofMillis(300));
    CompletableFuture<Lock> waiter = waitLongerThanTtl();

    server.command("DEL", "key");

    Lock lock = Mono.fromFuture(waiter).block(LIMIT);
    long pttl = pttl("key");
    assertThat(lock.remaining())
        .isBetween(Duration.ofSeconds(40), OPTIONS.ttl().minusMillis(300 + 600 + 2))
        .isLessThan(Duration.ofMillis(pttl));
    proxy.delayReplies(Duration.ZERO);
    lock.release().block(LIMIT);
  }

  @ParameterizedTest(name = "waits {0} ms")
  @ValueSource(ints = {0, 3_000})
  void grantArrivingAfterTtlFailsAndIsReleased(int wait) {
    LockOptions once =
        LockOptions.of(Duration.ofSeconds(1))
            .waitAtMost(Duration.ofMillis(wait))
            .retry(Retry.fixedDelay(1, Duration.ofMinutes(1)));
    CompletableFuture<Lock> acquisition;
    try (HeldReplies replies = proxy.holdReplies()) {
      acquisition = locker.acquire("key", once).toFuture();
      await().until(() -> sent.scripts() > 0);
      awaitFree("key", SOON);
      replies.release();
    }

    assertThat(acquisition)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withCauseInstanceOf(LockStoreException.class);
    await().until(() -> events.count("abandoned") == 1);
    await().until(() -> sent.releases("key") >= 1);
  }

  @Test
  void grantFromServerPausedLongerThanTtlFailsAndIsReleased() {
    LockOptions once = LockOptions.of(Duration.ofMillis(300)).waitAtMost(Duration.ZERO);
    server.pause();
    CompletableFuture<Lock> acquisition = locker.acquire("key", once).toFuture();
    sleep(Duration.ofMillis(400));

    server.resume();

    await().until(acquisition::isCompletedExceptionally);
    await().until(() -> sent.releases("key") >= 1);
    assertThat(isFree("key")).isTrue();
  }

  @Test
  void releaseOfExpiredDeletedOrTakenLockReturnsFalse() {
    Lock expired = acquire(OPTIONS.autoRefresh(false));
    expire("key");
    assertThat(expired.isValid()).isFalse();
    assertThat(releaseWithRetry(expired)).isFalse();

    Lock deleted = acquire(LockOptions.of(Duration.ofSeconds(30)));
    server.command("DEL", "key");
    assertThat(releaseWithRetry(deleted)).isFalse();

    Lock taken = acquire(LockOptions.of(Duration.ofSeconds(30)));
    server.command("SET", "key", "another client", "PX", "60000");
    assertThat(releaseWithRetry(taken)).isFalse();
    assertThat(server.commandAsString("GET", "key")).isEqualTo("another client");
  }

  @Test
  void bodyThatOutlivesLeaseFailsWithLoss() {
    CompletableFuture<Object> scope = hold(OPTIONS.autoRefresh(false), Mono.never());

    expire("key");

    assertLost(scope, LockLostException.Reason.EXPIRED);
    await().until(() -> events.count("lost EXPIRED") == 1);
  }

  @Test
  void bodyThatBlocksCallbackThreadPastDeadlineFailsWithLoss() {
    Scheduler singleThread = Schedulers.newSingle("only");
    ReactiveLocker busy = buildLocker(ReactiveLocker.builder(store()).publishOn(singleThread));
    LockOptions brief = OPTIONS.autoRefresh(false);

    assertThatThrownBy(
            () ->
                busy.withLock(
                        "key",
                        brief,
                        lock ->
                            Mono.fromSupplier(
                                () -> {
                                  clock.skip(brief.ttl());
                                  return "late";
                                }))
                    .block(LIMIT))
        .isInstanceOf(LockLostException.class);
    singleThread.dispose();
  }

  @Test
  void ttlIsZeroForMissingForeignOrPersistentKey() {
    Lock lock = acquire(LockOptions.of(Duration.ofSeconds(30)));
    assertThat(lock.ttl().block(LIMIT)).isBetween(Duration.ofSeconds(20), Duration.ofSeconds(30));

    server.command("PERSIST", "key");
    assertThat(lock.ttl().block(LIMIT)).isZero();
    server.command("SET", "key", "another client", "PX", "60000");
    assertThat(lock.ttl().block(LIMIT)).isZero();
    server.command("SET", "key", "another client");
    assertThat(lock.ttl().block(LIMIT)).isZero();
    server.command("DEL", "key");
    assertThat(lock.ttl().block(LIMIT)).isZero();
    assertThat(releaseWithRetry(lock)).isFalse();
  }

  @Test
  void waiterTimesOutOnKeyWithoutTtl() {
    server.command("SET", "key", "a value of another client");

    assertThatThrownBy(
            () ->
                acquire(LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ofMillis(200))))
        .isInstanceOfSatisfying(
            LockNotAcquiredException.class, e -> assertThat(e.retryAfter()).isEmpty());
    assertThat(locker.inspect("key").block(LIMIT).remaining()).isEmpty();
    assertThat(pttl("key")).isEqualTo(-1);
  }
}
