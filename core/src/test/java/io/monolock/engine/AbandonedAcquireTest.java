// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.SignalType;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** An acquisition that is abandoned at any stage frees its keys and makes no further attempts. */
class AbandonedAcquireTest {

  private static final Duration TTL = Duration.ofSeconds(10);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);
  private static final String TOKEN = "0123456789abcdefghijkl";

  private final VirtualLocker env = new VirtualLocker();

  /** Signals that are pending on a busy publishOn scheduler. */
  private final Queue<Runnable> signals = new ArrayDeque<>();

  private final Scheduler busyScheduler = Schedulers.fromExecutor(signals::add);

  private static boolean isFree(VirtualLocker env) {
    return env.run(env.memory.inspect("a")).values.isEmpty();
  }

  /** Makes the one retry of a single attempt fail without reaching the store. */
  private static void failRetry(VirtualLocker env) {
    env.store.next(ACQUIRE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
  }

  private void deliverSignals() {
    while (!signals.isEmpty()) {
      signals.remove().run();
    }
  }

  private void assertNothingRemains() {
    env.time.advanceTime();
    assertThat(isFree(env)).isTrue();
    long acquires = env.store.count(ACQUIRE);
    assertThat(env.run(env.locker.close()).end).isEqualTo(SignalType.ON_COMPLETE);
    env.advanceTime(Duration.ofHours(1));
    assertThat(env.store.count(ACQUIRE)).isEqualTo(acquires);
  }

  @Nested
  class Cancellation {

    @Test
    void cancelBeforeRequestSendsNothing() {
      BaseSubscriber<Lock> subscriber =
          new BaseSubscriber<>() {
            @Override
            protected void hookOnSubscribe(Subscription subscription) {}
          };
      env.locker.acquire("a", OPTIONS).subscribe(subscriber);
      subscriber.cancel();
      subscriber.request(1);
      env.time.advanceTime();

      assertThat(env.store.calls()).isEmpty();
      assertThat(env.observed.events).isEmpty();
      assertNothingRemains();
    }

    @Test
    void cancelWithCommandInFlightReleasesAfterGrant() {
      HeldBack held = HeldBack.call();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      probe.cancel();
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(env.store.count(RELEASE)).isZero();

      held.letThrough();
      env.time.advanceTime();

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(env.observed.events)
          .containsExactly("notAcquired [a] attempts=1", "abandoned [a]");
      assertNothingRemains();
    }

    @Test
    void cancelWithReplyInFlightReleasesAfterGrant() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      probe.cancel();
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(env.store.count(RELEASE)).isZero();

      held.letThrough();
      env.time.advanceTime();

      assertThat(probe.values).isEmpty();
      assertThat(env.observed.events)
          .containsExactly("notAcquired [a] attempts=1", "abandoned [a]");
      assertNothingRemains();
    }

    @Test
    void cancelWithRefusalInFlightSendsNoRelease() {
      env.get(env.otherLocker().tryAcquire("a", Duration.ofSeconds(1)));
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      env.run(env.locker.acquire("a", OPTIONS)).cancel();

      held.letThrough();
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(env.store.count(RELEASE)).isZero();
      assertThat(env.observed.events).containsExactly("notAcquired [a] attempts=1");
      assertNothingRemains();
    }

    @Test
    void cancelBetweenGrantAndDeliveryReleasesKeys() {
      VirtualLocker slow = new VirtualLocker(builder -> builder.publishOn(busyScheduler));
      SignalProbe<Lock> probe = slow.run(slow.locker.acquire("a", OPTIONS));
      assertThat(isFree(slow)).isFalse();

      probe.cancel();
      slow.time.advanceTime();
      assertThat(isFree(slow)).isTrue();
      deliverSignals();

      assertThat(probe.values).isEmpty();
      assertThat(slow.observed.events)
          .containsExactly("notAcquired [a] attempts=1", "abandoned [a]");
    }

    @Test
    void cancelDuringBackoffStopsAttempts() {
      env.get(env.otherLocker().tryAcquire("a", Duration.ofSeconds(1)));
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      env.advanceTime(Duration.ofMillis(500));

      probe.cancel();
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(env.observed.count("notAcquired")).isEqualTo(1);
      assertThat(env.observed.reasons.get(0)).hasMessageContaining("cancelled");
      assertThat(env.store.count(RELEASE)).isZero();
      assertNothingRemains();
    }

    @Test
    void cancelAfterDeliveryKeepsLock() {
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      probe.cancel();
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(probe.value().isValid()).isTrue();
      assertThat(env.store.count(RELEASE)).isZero();
    }

    @Test
    void repeatedCancelReleasesOnce() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      probe.cancel();
      probe.cancel();
      held.letThrough();
      env.time.advanceTime();

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(env.observed.events).hasSize(2);
    }

    @Test
    void closeWaitsForCleanupOfCancelledAcquisition() {
      HeldBack held = HeldBack.call();
      env.store.next(ACQUIRE, held);
      env.run(env.locker.acquire("a", OPTIONS)).cancel();
      SignalProbe<Void> close = env.run(env.locker.close());
      assertThat(close.isPending()).isTrue();

      held.letThrough();
      env.time.advanceTime();

      assertThat(close.end).isEqualTo(SignalType.ON_COMPLETE);
      assertThat(env.store.calls())
          .containsExactly(ACQUIRE, RELEASE, ScriptedStore.StoreOperation.CLOSE);
    }

    @Test
    void releaseIsNotRepeatedIfNothingIsInDoubt() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      env.run(env.locker.acquire("a", OPTIONS)).cancel();
      held.letThrough();
      env.advanceTime(Duration.ofHours(1));

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
    }

    @Test
    void timeoutOperatorRacingWithGrantLeaksNoKey() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe =
          env.run(env.locker.acquire("a", OPTIONS).timeout(Duration.ofMillis(100), env.time));
      env.advanceTime(Duration.ofMillis(100));
      held.letThrough();

      assertThat(probe.error).isNotNull();
      assertNothingRemains();
    }
  }

  @Nested
  class UnknownOutcome {

    @Test
    void releaseIsSentImmediatelyAndAfterOneSecondAndHalfTtl() {
      env.store.next(ACQUIRE, ScriptedStore.replyLost());
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      assertThat(isFree(env)).isTrue();
      assertThat(env.store.count(RELEASE)).isEqualTo(1);

      env.advanceTime(Duration.ofNanos(999_999_999));
      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      env.advanceTime(Duration.ofNanos(1));
      assertThat(env.store.count(RELEASE)).isEqualTo(2);
      env.advanceTime(Duration.ofMillis(3_999));
      assertThat(env.store.count(RELEASE)).isEqualTo(2);
      env.advanceTime(Duration.ofMillis(1));
      assertThat(env.store.count(RELEASE)).isEqualTo(3);
      env.advanceTime(Duration.ofHours(1));
      assertThat(env.store.count(RELEASE)).isEqualTo(3);
    }

    @Test
    void firstRepeatedReleaseFreesDelayedAcquisition() {
      env.store.next(
          ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofMillis(500), env.time));
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofMillis(500));
      assertThat(isFree(env)).isFalse();

      env.advanceTime(Duration.ofMillis(500));
      assertThat(isFree(env)).isTrue();
    }

    @Test
    void repeatedReleaseOfDelayedAcquisitionWakesWaiter() {
      env.store.next(
          ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofMillis(500), env.time));
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofMillis(500));
      SignalProbe<Lock> waiter =
          env.run(env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(9, Duration.ofHours(1)))));
      assertThat(waiter.isPending()).isTrue();

      env.advanceTime(Duration.ofMillis(500));
      assertThat(waiter.values).hasSize(1);
    }

    @Test
    void secondRepeatedReleaseFreesLongDelayedAcquisition() {
      env.store.next(
          ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofSeconds(3), env.time));
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(3));
      assertThat(isFree(env)).isFalse();

      env.advanceTime(Duration.ofSeconds(2));
      assertThat(isFree(env)).isTrue();
    }

    @Test
    void repeatedReleaseIsRetriedUntilItSucceeds() {
      releaseBeforeDelayedAcquisitionAndOutage(lock -> {});

      assertThat(isFree(env)).isTrue();
    }

    @Test
    void failedRepeatedReleaseIsRetriedAlthoughTokenWasRead() {
      releaseBeforeDelayedAcquisitionAndOutage(lock -> assertThat(lock.token()).isNotEmpty());
      assertThat(isFree(env)).isTrue();
    }

    private void releaseBeforeDelayedAcquisitionAndOutage(Consumer<Lock> use) {
      env.store.next(
          ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofMillis(500), env.time));
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      env.advanceTime(Duration.ofMillis(400));
      use.accept(probe.value());
      env.get(probe.value().release());
      for (int i = 0; i < 6; i++) {
        env.store.next(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
      }
      env.advanceTime(Duration.ofSeconds(8));
    }

    @Test
    void unreplicatedAcquisitionIsReleased() {
      env.store.next(
          ACQUIRE, ScriptedStore.executedButFails(StoreProblem.Reason.NOT_REPLICATED, true));
      env.run(env.locker.tryAcquire("a", OPTIONS));

      assertNothingRemains();
    }

    @Test
    void nextAttemptIsNotBlockedByOwnKey() {
      env.store.next(ACQUIRE, ScriptedStore.replyLost());
      SignalProbe<Lock> probe =
          env.run(
              env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, Duration.ofSeconds(1)))));
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(env.get(probe.value().ttl())).isEqualTo(TTL);
      env.get(probe.value().release());
      assertNothingRemains();
    }

    @Test
    void releaseWaitsForAttemptInFlight() {
      HeldBack second = HeldBack.call();
      env.store.next(ACQUIRE, ScriptedStore.replyLost(), second);
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(1));
      probe.cancel();
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(env.store.calls()).containsExactly(ACQUIRE, ACQUIRE);

      second.letThrough();

      assertNothingRemains();
    }

    @Test
    void cancelDuringBackoffReleasesKeysInDoubt() {
      env.store.next(ACQUIRE, ScriptedStore.replyLost());
      SignalProbe<Lock> probe =
          env.run(
              env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, Duration.ofSeconds(1)))));
      probe.cancel();

      assertNothingRemains();
    }
  }

  @Nested
  class CallerSuppliedToken {

    private final LockOptions withToken = OPTIONS.token(TOKEN);

    @Test
    void cancelledFirstAcquisitionIsReleased() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      env.run(env.locker.acquire("a", withToken)).cancel();
      held.letThrough();

      assertNothingRemains();
    }

    @Test
    void cancelledReentryIsReportedAndLeftToExpire() {
      env.get(env.otherLocker().acquire("a", withToken));
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      env.run(env.locker.acquire("a", withToken)).cancel();
      held.letThrough();
      env.advanceTime(Duration.ofSeconds(5));

      assertThat(env.store.count(RELEASE)).isZero();
      assertThat(env.observed.count("abandoned")).isEqualTo(1);
      env.advanceTime(Duration.ofSeconds(5));
      assertNothingRemains();
    }

    @Test
    void acquisitionInDoubtIsLeftToExpire() {
      env.store.next(ACQUIRE, ScriptedStore.replyLost());
      failRetry(env);
      env.run(env.locker.tryAcquire("a", withToken));
      env.advanceTime(Duration.ofSeconds(9));

      assertThat(env.store.count(RELEASE)).isZero();
      env.advanceTime(Duration.ofSeconds(1));
      assertNothingRemains();
    }
  }

  @Nested
  class LateGrant {

    private final VirtualLocker env =
        new VirtualLocker(builder -> builder.commandTimeout(Duration.ofSeconds(1)));
    private final HeldBack held = HeldBack.reply();

    @Test
    void grantAfterDeadlineIsReleasedInsteadOfDelivered() {
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe =
          env.run(env.locker.tryAcquire("a", OPTIONS.ttl(Duration.ofSeconds(1))));
      env.advanceTime(Duration.ofMillis(995));
      held.letThrough();
      env.time.advanceTime();

      assertThat(probe.error).isInstanceOf(LockStoreException.class);
      assertThat(isFree(env)).isTrue();
      assertThat(env.observed.events)
          .containsExactly("notAcquired [a] attempts=1", "abandoned [a]");
    }

    @Test
    void waiterRetriesIfGrantArrivesAfterDeadline() {
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> probe =
          env.run(env.locker.acquire("a", OPTIONS.ttl(Duration.ofSeconds(1))));
      env.advanceTime(Duration.ofMillis(995));
      held.letThrough();
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(env.store.count(ACQUIRE)).isEqualTo(2);
      assertThat(probe.value().keys()).containsExactly("a");
    }

    @Test
    void tryAcquireFailsIfDeliveryIsDelayedPastDeadline() {
      VirtualLocker slow = new VirtualLocker(builder -> builder.publishOn(busyScheduler));
      SignalProbe<Lock> probe = slow.run(slow.locker.tryAcquire("a", OPTIONS));
      slow.advanceTime(Duration.ofMillis(9_950));
      deliverSignals();

      assertThat(probe.values).isEmpty();
      assertThat(probe.error)
          .isInstanceOf(LockStoreException.class)
          .hasMessageContaining("publishOn");
      slow.time.advanceTime();
      assertThat(isFree(slow)).isTrue();
      assertThat(slow.observed.events)
          .containsExactly("notAcquired [a] attempts=1", "abandoned [a]");
    }

    @Test
    void waiterKeepsPositionIfDeliveryIsDelayedPastDeadline() {
      VirtualLocker slow = new VirtualLocker(builder -> builder.publishOn(busyScheduler).turn(TTL));
      LockOptions longWait = OPTIONS.waitAtMost(Duration.ofMinutes(1));
      SignalProbe<Lock> first = slow.run(slow.locker.acquire("a", longWait));
      SignalProbe<Lock> second = slow.run(slow.locker.acquire("a", longWait));
      slow.advanceTime(Duration.ofMillis(9_950));
      deliverSignals();
      slow.time.advanceTime();
      deliverSignals();

      assertThat(second.values).isEmpty();
      assertThat(first.value().isValid()).isTrue();
    }

    @Test
    void grantAfterTryAcquireFailedIsReleased() {
      env.store.next(ACQUIRE, held);
      failRetry(env);
      SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(probe.error).isInstanceOf(LockStoreException.class);
      assertThat(env.store.count(RELEASE)).isZero();

      held.letThrough();
      env.time.advanceTime();
      assertThat(isFree(env)).isTrue();
      assertThat(env.observed.count("abandoned")).isEqualTo(1);
    }

    @Test
    void grantAfterCommandTimeoutButBeforeDeadlineIsUsed() {
      env.store.next(ACQUIRE, held);
      env.store.always(ACQUIRE, ScriptedStore.neverReplies());
      SignalProbe<Lock> probe = env.run(env.locker.acquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(3));
      assertThat(probe.isPending()).isTrue();

      held.letThrough();
      env.time.advanceTime();

      assertThat(probe.value().remaining()).isEqualTo(Duration.ofMillis(10_000 - 102 - 3_000));
    }

    @Test
    void attemptInFlightDoesNotDelayReleaseOfLaterAttempt() {
      HeldBack call = HeldBack.call();
      env.store.next(ACQUIRE, call);
      SignalProbe<Lock> probe =
          env.run(
              env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, Duration.ofSeconds(1)))));
      env.advanceTime(Duration.ofSeconds(2));
      env.run(probe.value().release());
      assertThat(isFree(env)).isTrue();

      call.letThrough();
      env.time.advanceTime();

      assertThat(env.store.count(RELEASE)).isEqualTo(2);
      assertThat(isFree(env)).isTrue();
    }

    @Test
    void grantLongAfterTtlIsStillReleased() {
      HeldBack call = HeldBack.call();
      env.store.next(ACQUIRE, call);
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofMinutes(1));

      call.letThrough();
      env.time.advanceTime();

      assertThat(isFree(env)).isTrue();
    }

    @Test
    void grantLongAfterTtlIsReleasedForCallerSuppliedToken() {
      HeldBack call = HeldBack.call();
      env.store.next(ACQUIRE, call);
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS.token(TOKEN)));
      env.advanceTime(Duration.ofMinutes(1));

      call.letThrough();
      env.time.advanceTime();

      assertThat(isFree(env)).isTrue();
    }

    @Test
    void grantAfterLockOfLaterAttemptExpiredIsReleased() {
      HeldBack call = HeldBack.call();
      env.store.next(ACQUIRE, call);
      SignalProbe<Lock> probe =
          env.run(
              env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, Duration.ofSeconds(1)))));
      env.advanceTime(Duration.ofSeconds(2));
      assertThat(probe.value().isValid()).isTrue();
      env.advanceTime(Duration.ofMillis(10_050));
      assertThat(probe.value().isValid()).isFalse();

      call.letThrough();
      env.time.advanceTime();

      assertThat(isFree(env)).isTrue();
    }

    @Test
    void grantAfterLockOfLaterAttemptWasReleasedIsReleased() {
      HeldBack call = HeldBack.call();
      env.store.next(ACQUIRE, call);
      SignalProbe<Lock> probe =
          env.run(
              env.locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, Duration.ofSeconds(1)))));
      env.advanceTime(Duration.ofSeconds(2));
      SignalProbe<Boolean> release = env.run(probe.value().release());
      env.advanceTime(Duration.ofMinutes(1));
      assertThat(release.end).isNotNull();

      call.letThrough();
      env.time.advanceTime();

      assertThat(isFree(env)).isTrue();
    }
  }

  @Nested
  class NoReply {

    @Test
    void tryAcquireFailsAfterTwoCommandTimeouts() {
      env.store.always(ACQUIRE, ScriptedStore.neverReplies());
      SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", OPTIONS));

      env.advanceTime(Duration.ofMillis(3_999));
      assertThat(probe.isPending()).isTrue();
      env.advanceTime(Duration.ofMillis(1));
      assertThat(probe.error)
          .isInstanceOfSatisfying(
              LockStoreException.class,
              e -> assertThat(e.reason()).isEqualTo(StoreProblem.Reason.UNKNOWN_OUTCOME));
    }

    @Test
    void retryOfTryAcquireTimesOutAfterTtlIfShorter() {
      env.store.always(ACQUIRE, ScriptedStore.neverReplies());
      SignalProbe<Lock> probe = env.run(env.locker.tryAcquire("a", Duration.ofMillis(500)));
      env.advanceTime(Duration.ofMillis(2_500));

      assertThat(probe.error).isInstanceOf(LockStoreException.class);
    }

    @Test
    void acquireFailsAfterWaitAtMostIfShorter() {
      env.store.always(ACQUIRE, ScriptedStore.neverReplies());
      SignalProbe<Lock> probe =
          env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofMillis(300))));
      env.advanceTime(Duration.ofMillis(300));

      assertThat(probe.error).isInstanceOf(LockStoreException.class);
    }

    @Test
    void attemptWithoutReplyDoesNotDelayCloseAfterTtl() {
      env.store.next(ACQUIRE, ScriptedStore.neverReplies());
      failRetry(env);
      env.run(env.locker.tryAcquire("a", OPTIONS));
      env.advanceTime(Duration.ofSeconds(12));

      assertThat(env.run(env.locker.close()).end).isEqualTo(SignalType.ON_COMPLETE);
    }
  }
}
