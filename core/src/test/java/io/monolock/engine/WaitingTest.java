// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.util.retry.Retry;

class WaitingTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(10));
  private static final Retry EVERY_100_MS =
      Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(100));
  private static final Retry ALMOST_NEVER = Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1));

  private final VirtualLocker env = new VirtualLocker();

  private Lock holdInOtherProcess(Duration ttl) {
    return env.get(env.otherLocker().tryAcquire("a", ttl));
  }

  private LockNotAcquiredException notAcquiredError(SignalProbe<Lock> probe) {
    assertThat(probe.error).isInstanceOf(LockNotAcquiredException.class);
    return (LockNotAcquiredException) probe.error;
  }

  @Test
  void waiterAcquiresAtNextRetryAfterRelease() {
    Lock holder = holdInOtherProcess(Duration.ofSeconds(10));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS.retry(EVERY_100_MS)));
    env.advanceTime(Duration.ofMillis(150));
    env.get(holder.release());

    env.advanceTime(Duration.ofNanos(49_999_999));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(Duration.ofNanos(1));
    assertThat(waiter.value().isValid()).isTrue();
    assertThat(env.observed.events).containsExactly("waiting [a]", "acquired [a] attempts=3");
  }

  @Test
  void waiterAcquiresAtHolderExpiryDespiteLongerRetryDelay() {
    holdInOtherProcess(Duration.ofSeconds(1));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS.retry(ALMOST_NEVER)));

    env.advanceTime(Duration.ofMillis(1_000));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(waiter.value().isValid()).isTrue();
    assertThat(env.store.count(ACQUIRE)).isEqualTo(2);
  }

  @Test
  void waiterTracksExtendedTtlOfHolder() {
    Lock holder = holdInOtherProcess(Duration.ofSeconds(1));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS.retry(ALMOST_NEVER)));
    env.advanceTime(Duration.ofMillis(500));
    env.run(holder.extend(Duration.ofSeconds(2)));

    env.advanceTime(Duration.ofMillis(2_000));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(waiter.value().isValid()).isTrue();
    assertThat(env.store.count(ACQUIRE)).isEqualTo(3);
  }

  @Test
  void waiterTimesOutExactlyAtWaitAtMost() {
    holdInOtherProcess(Duration.ofSeconds(10));
    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));

    env.advanceTime(Duration.ofNanos(999_999_999));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(Duration.ofNanos(1));
    assertThat(notAcquiredError(waiter).waited()).isEqualTo(Duration.ofSeconds(1));
  }

  @Test
  void timedOutWaiterSendsNoFurtherAttempts() {
    holdInOtherProcess(Duration.ofDays(1));
    env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
    env.advanceTime(Duration.ofSeconds(1));
    long sent = env.store.count(ACQUIRE);

    env.advanceTime(Duration.ofHours(1));

    assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);
    assertThat(env.run(env.locker.close()).end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void timeoutErrorReportsAttemptsAndRemainingHolderTtl() {
    holdInOtherProcess(Duration.ofSeconds(10));
    SignalProbe<Lock> waiter =
        env.run(
            env.locker.acquire(
                "a", OPTIONS.retry(EVERY_100_MS).waitAtMost(Duration.ofMillis(1_050))));
    env.advanceTime(Duration.ofMillis(1_050));

    assertThat(notAcquiredError(waiter).attempts()).isEqualTo(11);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(11);
    assertThat(notAcquiredError(waiter).retryAfter()).contains(Duration.ofMillis(10_000 - 1_050));
  }

  @Test
  void retryAfterStaysCorrectAfterLaterStoreErrors() {
    holdInOtherProcess(Duration.ofSeconds(10));
    env.store.next(ACQUIRE, ScriptedStore.succeeds());
    env.store.always(ACQUIRE, ScriptedStore.fails(UNAVAILABLE, true));
    SignalProbe<Lock> waiter =
        env.run(
            env.locker.acquire("a", OPTIONS.retry(EVERY_100_MS).waitAtMost(Duration.ofSeconds(2))));
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(notAcquiredError(waiter).retryAfter()).contains(Duration.ofSeconds(8));
  }

  @Test
  void observerIsNotifiedOfWaitingOnce() {
    holdInOtherProcess(Duration.ofSeconds(10));
    env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.store.count(ACQUIRE)).isGreaterThan(2);
    assertThat(env.observed.count("waiting")).isEqualTo(1);
    assertThat(env.observed.count("notAcquired")).isEqualTo(1);
  }

  @Test
  void waitTimeDoesNotReduceTtl() {
    holdInOtherProcess(Duration.ofSeconds(5));
    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", LockOptions.of(Duration.ofSeconds(1))));
    env.advanceTime(Duration.ofMillis(5_001));

    assertThat(env.get(waiter.value().ttl())).isEqualTo(Duration.ofSeconds(1));
  }

  @Test
  void deadlineCountsFromSuccessfulAttempt() {
    holdInOtherProcess(Duration.ofSeconds(5));
    HeldBack slow = HeldBack.reply();
    env.store.next(ACQUIRE, ScriptedStore.succeeds(), slow);
    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", OPTIONS.ttl(Duration.ofSeconds(2)).retry(ALMOST_NEVER)));
    env.advanceTime(Duration.ofMillis(5_001));
    env.advanceTime(Duration.ofMillis(200));
    slow.letThrough();
    env.time.advanceTime();

    assertThat(waiter.value().remaining()).isEqualTo(Duration.ofMillis(2_000 - 20 - 2 - 200));
  }

  @Test
  void observerReceivesWaitDuration() {
    holdInOtherProcess(Duration.ofSeconds(5));
    env.run(env.locker.acquire("a", OPTIONS.retry(ALMOST_NEVER)));
    env.advanceTime(Duration.ofMillis(5_001));

    assertThat(env.observed.durations).containsExactly(Duration.ofMillis(5_001));
  }

  @Test
  void eachWaiterGetsEitherLockOrError() {
    holdInOtherProcess(Duration.ofMillis(500));
    LockOptions options = OPTIONS.waitAtMost(Duration.ofSeconds(3));
    int[] ends = new int[3];
    for (int i = 0; i < 50; i++) {
      env.locker
          .withLock("a", options, lock -> Mono.delay(Duration.ofMillis(100), env.time))
          .subscribe(any -> ends[0]++, e -> ends[1]++, () -> ends[2]++);
    }
    env.advanceTime(Duration.ofSeconds(10));

    assertThat(ends[0]).isGreaterThan(2).isEqualTo(ends[2]);
    assertThat(ends[0] + ends[1]).isCloseTo(50, within(0));
    env.get(env.otherLocker().tryAcquire("a", OPTIONS));
  }
}
