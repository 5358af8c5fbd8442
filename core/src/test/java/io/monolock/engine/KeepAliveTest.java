// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.fails;
import static io.monolock.engine.ScriptedStore.neverReplies;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import io.monolock.test.CapturedLog;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import reactor.core.Disposable;
import reactor.core.publisher.Hooks;
import reactor.core.publisher.Mono;

class KeepAliveTest {

  private static final Duration TTL = Duration.ofSeconds(9);
  private static final Duration PERIOD = TTL.dividedBy(3);
  private static final ScriptedStore.CallOutcome TRANSIENT_ERROR =
      fails(StoreProblem.Reason.UNAVAILABLE, true);

  private final VirtualLocker env = new VirtualLocker();

  @AfterEach
  void resetHooks() {
    Hooks.resetOnErrorDropped();
  }

  private Lock lock() {
    return lock(LockOptions.of(TTL));
  }

  private Lock lock(LockOptions options) {
    return env.get(env.locker.acquire("a", options));
  }

  @Test
  void lockIsRefreshedAfterAboutThirdOfTtl() {
    env.run(lock().keepAlive());

    env.advanceTime(PERIOD.multipliedBy(84).dividedBy(100));
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();
    env.advanceTime(PERIOD.multipliedBy(16).dividedBy(100));
    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
  }

  /** Scanning all subscribers for each cancellation would take minutes. */
  @Test
  @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void cancellingManySubscribersTakesLinearTime() {
    Lock lock = lock();
    List<Disposable> all =
        Stream.generate(() -> lock.keepAlive().subscribe()).limit(200_000).toList();

    all.forEach(Disposable::dispose);

    env.advanceTime(PERIOD);
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();
  }

  @Test
  void refreshesOfLocksAcquiredTogetherAreSpreadOut() {
    int count = 300;
    for (int i = 0; i < count; i++) {
      env.run(env.get(env.locker.acquire("key" + i, LockOptions.of(TTL))).keepAlive());
    }
    env.advanceTime(PERIOD.multipliedBy(85).dividedBy(100));

    long before = 0;
    for (int tenth = 0; tenth < 10; tenth++) {
      env.advanceTime(PERIOD.multipliedBy(15).dividedBy(1_000));
      long sent = env.store.count(StoreOperation.EXTEND);
      assertThat(sent - before).isLessThan(count / 3);
      before = sent;
    }
    assertThat(before).isEqualTo(count);
  }

  @Test
  void lockStaysValidWhileKeptAlive() {
    Lock lock = lock();
    env.run(lock.keepAlive());

    env.advanceTime(Duration.ofHours(1));

    assertThat(lock.isValid()).isTrue();
    assertThat(env.get(lock.ttl())).isGreaterThanOrEqualTo(TTL.minus(PERIOD));
  }

  @Test
  void cancelStopsRefresh() {
    SignalProbe<Object> probe = env.run(lock().keepAlive());
    env.advanceTime(PERIOD);
    probe.cancel();
    long sent = env.store.count(StoreOperation.EXTEND);

    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(sent);
  }

  @Test
  void severalSubscribersShareOneRefresh() {
    Lock lock = lock();
    env.run(lock.keepAlive());
    env.run(lock.keepAlive());
    env.run(lock.keepAlive());

    env.advanceTime(PERIOD);

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
  }

  @Test
  void refreshContinuesWhileAnySubscriberRemains() {
    Lock lock = lock();
    SignalProbe<Object> first = env.run(lock.keepAlive());
    env.run(lock.keepAlive());

    first.cancel();
    env.advanceTime(TTL.multipliedBy(2));

    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void resubscribingResumesRefresh() {
    Lock lock = lock();
    env.run(lock.keepAlive()).cancel();
    env.advanceTime(PERIOD.multipliedBy(2));
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();

    env.run(lock.keepAlive());
    env.advanceTime(TTL);

    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void refreshContinuesAfterManualExtension() {
    Lock lock = lock();
    env.run(lock.keepAlive());
    env.run(lock.extend(Duration.ofMinutes(1)));

    env.advanceTime(Duration.ofMinutes(5));

    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void refreshIsRetriedAfterTransientError() {
    Lock lock = lock();
    env.store.next(StoreOperation.EXTEND, TRANSIENT_ERROR, TRANSIENT_ERROR, TRANSIENT_ERROR);
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(TTL.multipliedBy(3));

    assertThat(probe.isPending()).isTrue();
    assertThat(lock.isValid()).isTrue();
    assertThat(env.observed.count("refreshFailed")).isEqualTo(3);
  }

  @Test
  void lockSurvivesOutageEndingShortlyBeforeDeadline() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, TRANSIENT_ERROR);
    env.run(lock.keepAlive());
    env.advanceTime(lock.remaining().minus(TTL.dividedBy(20)));

    env.store.heal(StoreOperation.EXTEND);
    env.advanceTime(TTL);

    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void unresponsiveStoreCausesOneLossAtDeadline() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, neverReplies());
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(lock.remaining().minusNanos(1));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofNanos(1));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.UNREACHABLE);
    assertThat(env.observed.count("lost [a] UNREACHABLE")).isEqualTo(1);
    env.advanceTime(TTL.multipliedBy(2));
    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void permanentRefreshErrorCausesLossWithReasonRefused() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, fails(StoreProblem.Reason.PERMISSION, false));
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(lock.remaining().minusNanos(1));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(Duration.ofNanos(1));

    assertRefused(probe.error(LockLostException.class));
    assertRefused(env.run(lock.keepAlive()).error(LockLostException.class));
    assertRefused(env.run(lock.extend(TTL)).error(LockLostException.class));
  }

  @Test
  void lossReasonStaysRefusedAfterLaterTransientErrors() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, fails(StoreProblem.Reason.PERMISSION, false));
    SignalProbe<Object> probe = env.run(lock.keepAlive());
    env.advanceTime(lock.remaining().dividedBy(2));
    env.store.always(StoreOperation.EXTEND, TRANSIENT_ERROR);

    env.advanceTime(lock.remaining());

    assertRefused(probe.error(LockLostException.class));
  }

  private static void assertRefused(LockLostException loss) {
    assertThat(loss.reason()).isEqualTo(Reason.REFUSED);
    assertThat(loss)
        .cause()
        .isInstanceOfSatisfying(
            LockStoreException.class,
            e -> assertThat(e.reason()).isEqualTo(StoreProblem.Reason.PERMISSION));
  }

  @Test
  void lockSurvivesSinglePermissionError() {
    Lock lock = lock();
    env.store.next(StoreOperation.EXTEND, fails(StoreProblem.Reason.PERMISSION, false));
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(TTL.multipliedBy(3));

    assertThat(probe.isPending()).isTrue();
    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void refreshInFlightAtDeadlineGivesReasonUnreachable() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, neverReplies());
    env.advanceTime(lock.remaining().minusMillis(1));

    SignalProbe<Object> probe = env.run(lock.keepAlive());
    env.advanceTime(Duration.ofMillis(1));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.UNREACHABLE);
  }

  @Test
  void missingKeyIsDetectedAtNextRefresh() {
    SignalProbe<Object> probe = env.run(lock().keepAlive());
    env.get(env.locker.forceRelease("a"));

    env.advanceTime(PERIOD);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
  }

  @Test
  void otherHolderIsDetectedAtNextRefreshAndKeepsItsTtl() {
    SignalProbe<Object> probe = env.run(lock().keepAlive());
    env.get(env.locker.forceRelease("a"));
    Lock otherLock = env.get(env.otherLocker().acquire("a", Duration.ofMinutes(1)));

    env.advanceTime(PERIOD);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.TAKEN);
    assertThat(env.get(otherLock.ttl())).isEqualTo(Duration.ofMinutes(1).minus(PERIOD));
  }

  @Test
  void noRefreshIsSentAfterLoss() {
    env.run(lock().keepAlive());
    env.get(env.locker.forceRelease("a"));
    env.advanceTime(PERIOD);
    long sent = env.store.count(StoreOperation.EXTEND);

    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(sent);
  }

  @Test
  void lockIsLostAtMaxHold() {
    Duration limit = Duration.ofMinutes(1);
    Lock lock = lock(LockOptions.of(TTL).maxHold(limit));
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(limit.minusMillis(3).minus(TTL.dividedBy(100)));
    assertThat(probe.isPending()).isTrue();
    env.advanceTime(TTL.dividedBy(100).plusMillis(3));

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.MAX_HOLD);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lockExpiresWithoutAutoRefresh() {
    Lock lock = lock(LockOptions.of(TTL).autoRefresh(false));
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.advanceTime(TTL);

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
    assertThat(env.store.count(StoreOperation.EXTEND)).isZero();
  }

  @Test
  void releaseIsSignalledToKeepAliveSubscribers() {
    Lock lock = lock();
    SignalProbe<Object> probe = env.run(lock.keepAlive());

    env.run(lock.release());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(env.observed.count("lost")).isZero();
  }

  @Test
  void keepAliveOfLostLockFailsImmediately() {
    Lock lock = lock();
    env.advanceTime(TTL);

    SignalProbe<Object> probe = env.run(lock.keepAlive());

    assertThat(probe.error(LockLostException.class).reason()).isEqualTo(Reason.EXPIRED);
  }

  @Test
  void atMostOneRefreshIsInFlight() {
    Lock lock = lock();
    HeldBack slow = HeldBack.reply();
    env.store.next(StoreOperation.EXTEND, slow);
    env.run(lock.keepAlive());

    env.advanceTime(PERIOD.plusSeconds(1));
    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
    slow.letThrough();
    env.advanceTime(TTL);

    assertThat(lock.isValid()).isTrue();
  }

  @Test
  void resubscribingWithRefreshInFlightSendsNoSecondRefresh() {
    Lock lock = lock();
    env.store.always(StoreOperation.EXTEND, HeldBack.reply());
    SignalProbe<Object> first = env.run(lock.keepAlive());
    env.advanceTime(PERIOD);

    first.cancel();
    env.run(lock.keepAlive());

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
  }

  @Test
  void noRefreshIsSentAfterReleaseStarts() {
    Lock lock = lock();
    HeldBack slow = HeldBack.call();
    env.store.next(StoreOperation.EXTEND, slow);
    env.run(lock.keepAlive());
    env.advanceTime(PERIOD);

    env.run(lock.release());
    slow.letThrough();
    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.store.count(StoreOperation.EXTEND)).isEqualTo(1);
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void refreshRacingWithReleaseDoesNotOutliveHoldAtLeast() {
    Duration minimum = Duration.ofSeconds(5);
    Lock lock = lock(LockOptions.of(TTL).holdAtLeast(minimum));
    env.store.next(StoreOperation.EXTEND, afterReleaseOf(lock));
    env.run(lock.keepAlive());

    env.advanceTime(minimum.minusMillis(1));
    assertThat(lock.isValid()).isFalse();
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofMillis(2)); // the remainder of holdAtLeast is rounded up
    assertThat(env.isFree("a")).isTrue();
  }

  /** Starts the release just before the refresh is sent. */
  private static ScriptedStore.CallOutcome afterReleaseOf(Lock lock) {
    return new ScriptedStore.CallOutcome() {
      @Override
      public <T> Mono<T> of(Mono<T> call) {
        lock.release().subscribe();
        return call;
      }
    };
  }

  @Test
  void slowRefreshDoesNotOutliveHoldAtLeast() {
    Duration minimum = Duration.ofSeconds(5);
    Lock lock = lock(LockOptions.of(TTL).holdAtLeast(minimum));
    HeldBack slow = HeldBack.call();
    env.store.next(StoreOperation.EXTEND, slow);
    env.run(lock.keepAlive());
    env.advanceTime(PERIOD);

    env.run(lock.release());
    slow.letThrough();
    env.advanceTime(minimum.minus(PERIOD).plusMillis(1));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseAfterHoldAtLeastDoesNotWaitForRefresh() {
    Lock lock = lock(LockOptions.of(TTL).holdAtLeast(Duration.ofMillis(1)));
    env.store.next(StoreOperation.EXTEND, neverReplies());
    env.run(lock.keepAlive());
    env.advanceTime(PERIOD);

    env.run(lock.release());

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void refreshWithoutReplyDelaysReleaseAtMostCommandTimeout() {
    Lock lock = lock(LockOptions.of(TTL).holdAtLeast(PERIOD.plusMillis(1_500)));
    env.store.next(StoreOperation.EXTEND, neverReplies());
    env.run(lock.keepAlive());
    env.advanceTime(PERIOD);

    env.run(lock.release());
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void lossWithoutSubscribersDoesNotReachOnErrorDropped() {
    List<Throwable> dropped = new CopyOnWriteArrayList<>();
    Hooks.onErrorDropped(dropped::add);
    Lock lock = lock();
    SignalProbe<Object> probe = env.run(lock.keepAlive());
    env.advanceTime(PERIOD);
    probe.cancel();
    lock.release().subscribe();

    env.advanceTime(Duration.ofMinutes(1));

    assertThat(dropped).isEmpty();
  }

  @Test
  void leakedHandleLogsOneWarningAndIsNotReleasedAtClose() {
    try (CapturedLog log = new CapturedLog()) {
      lock();
      env.advanceTime(TTL.multipliedBy(3));

      assertThat(log.lines("WARN")).singleElement().asString().contains("[a]");
    }
    assertThat(env.run(env.locker.close()).error).isNull();
    assertThat(env.store.count(StoreOperation.RELEASE)).isZero();
  }

  @Test
  void usedHandleIsNotReportedAsLeaked() {
    try (CapturedLog log = new CapturedLog()) {
      env.run(lock().keepAlive()).cancel();
      env.advanceTime(TTL);

      assertThat(log.lines("WARN"))
          .singleElement()
          .asString()
          .contains("was lost")
          .doesNotContain("leaked");
    }
  }

  @Test
  void nothingIsScheduledAfterRelease() {
    Lock lock = lock();
    env.run(lock.keepAlive());
    env.advanceTime(PERIOD);
    env.run(lock.release());

    env.advanceTime(Duration.ofMinutes(2));

    assertThat(env.isIdle()).isTrue();
  }
}
