// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.test.DroppedSignals;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

@ExtendWith(DroppedSignals.class)
class OncePerTest {

  private static final Duration PERIOD = Duration.ofMinutes(1);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(9));

  private final VirtualTimeFixture env = new VirtualTimeFixture();
  private final Leadership nightly = newLeadership(env.locker);

  private Leadership newLeadership(ReactiveLocker locker) {
    return Leadership.of(locker, "nightly", OPTIONS);
  }

  /** Three instances trigger once per period, each with its own clock skew and a random delay. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 5_000, 20_000})
  void jobRunsOncePerPeriodAcrossInstancesWithSkewedClocks(int skewMillis) {
    int periods = 200;
    Random random = new Random(7);
    List<Long> runs = new ArrayList<>();
    Mono<Long> job =
        Mono.fromSupplier(() -> env.time.now(MILLISECONDS))
            .doOnNext(runs::add)
            .delayElement(Duration.ofSeconds(2), env.time);
    for (int instance = 0; instance < 3; instance++) {
      Leadership leadership = newLeadership(env.otherLocker());
      int skew = random.nextInt(skewMillis + 1);
      for (int period = 0; period < periods; period++) {
        long at = period * PERIOD.toMillis() + skew + random.nextInt(skewMillis / 4 + 1);
        Mono.delay(Duration.ofMillis(at), env.time)
            .then(leadership.oncePer(PERIOD, job))
            .subscribe(any -> {}, Throwable::printStackTrace);
      }
    }

    env.advanceTime(PERIOD.multipliedBy(periods));

    assertThat(runs).hasSize(periods);
    assertThat(runs.stream().map(at -> at / PERIOD.toMillis())).doesNotHaveDuplicates();
  }

  @Test
  void secondInstanceSkipsJobAndCompletesEmpty() {
    SignalProbe<String> first = env.run(nightly.oncePer(PERIOD, Mono.just("done")));
    SignalProbe<String> second =
        env.run(
            newLeadership(env.otherLocker())
                .oncePer(PERIOD, Mono.error(new AssertionError("ran"))));

    assertThat(first.value()).isEqualTo("done");
    assertThat(second.values).isEmpty();
    assertThat(second.error).isNull();
  }

  @Test
  void keyStaysLockedForHalfOfPeriod() {
    env.run(nightly.oncePer(PERIOD, Mono.just("done")));

    env.advanceTime(Duration.ofMillis(29_999));
    assertThat(env.isFree("nightly")).isFalse();
    env.advanceTime(Duration.ofMillis(1));

    assertThat(env.isFree("nightly")).isTrue();
  }

  @Test
  void explicitHoldAtLeastIsHonored() {
    Leadership leadership =
        Leadership.of(env.locker, "nightly", OPTIONS.holdAtLeast(Duration.ofSeconds(50)));
    env.run(leadership.oncePer(PERIOD, Mono.just("done")));

    env.advanceTime(Duration.ofSeconds(49));
    assertThat(env.isFree("nightly")).isFalse();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.isFree("nightly")).isTrue();
  }

  @Test
  void longRunningJobKeepsLock() {
    env.run(nightly.oncePer(PERIOD, Mono.delay(PERIOD.multipliedBy(3), env.time)));

    env.advanceTime(PERIOD.multipliedBy(2));
    assertThat(env.isFree("nightly")).isFalse();
    env.advanceTime(PERIOD);

    assertThat(env.isFree("nightly")).isTrue();
  }

  @Test
  void failedJobIsNotRepeatedInSamePeriod() {
    Exception failure = new Exception("own");

    assertThat(env.run(nightly.oncePer(PERIOD, Mono.error(failure))).error).isSameAs(failure);
    assertThat(env.run(nightly.oncePer(PERIOD, Mono.just("again"))).values).isEmpty();
  }

  @Test
  void innerLockFailureIsPropagated() {
    env.run(env.otherLocker().acquire("other", OPTIONS));
    Mono<String> job =
        env.locker.withLock(
            "other", OPTIONS.waitAtMost(Duration.ZERO), lock -> Mono.just("unreachable"));

    env.run(nightly.oncePer(PERIOD, job)).error(LockNotAcquiredException.class);
  }

  @Test
  void storeErrorFailsImmediately() {
    env.store.failure = new StoreFailure(StoreProblem.Reason.UNAVAILABLE, true, "away", null);

    env.run(nightly.oncePer(PERIOD, Mono.just("unreachable"))).error(LockStoreException.class);
  }

  @Test
  void cancelStopsJobAndKeepsKeyLocked() {
    List<String> events = new ArrayList<>();
    SignalProbe<Object> probe =
        env.run(nightly.oncePer(PERIOD, Mono.never().doOnCancel(() -> events.add("cancelled"))));

    env.cancel(probe);

    assertThat(events).containsExactly("cancelled");
    assertThat(env.isFree("nightly")).isFalse();
  }

  @Test
  void currentLockIsAvailableInJob() {
    SignalProbe<Lock> probe = env.run(nightly.oncePer(PERIOD, CurrentLock.require("nightly")));

    assertThat(probe.value().keys()).containsExactly("nightly");
  }

  @Test
  void invalidArgumentsAreRejectedEagerly() {
    assertThatThrownBy(() -> nightly.oncePer(Duration.ZERO, Mono.empty()))
        .hasMessage("period must be between 20 ms and 365 days, was PT0S");
    Leadership holdsForWholePeriod = Leadership.of(env.locker, "a", OPTIONS.holdAtLeast(PERIOD));
    assertThatThrownBy(() -> holdsForWholePeriod.oncePer(PERIOD, Mono.empty()))
        .hasMessage("holdAtLeast must be shorter than the period of PT1M, was PT1M");
  }

  /** Triggers the job while other calls fill the locker. Each call takes this long. */
  private SignalProbe<Integer> triggerBehind(int calls, int millis, Duration period) {
    return triggerBehind(calls, millis, period, OPTIONS);
  }

  private SignalProbe<Integer> triggerBehind(
      int calls, int millis, Duration period, LockOptions options) {
    LockStore slow =
        new DelegatingLockStore(env.memory) {
          private long idleAt;

          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            long now = env.time.now(MILLISECONDS);
            idleAt = Math.max(idleAt, now) + millis;
            return super.acquire(request)
                .delaySubscription(Duration.ofMillis(idleAt - now), env.time);
          }
        };
    ReactiveLocker limited =
        ReactiveLocker.builder(slow).timer(env.time).publishOn(env.time).maxWaiters(calls).build();
    for (int i = 0; i < calls; i++) {
      env.run(limited.tryAcquire("other" + i));
    }

    SignalProbe<Integer> run =
        env.run(Leadership.of(limited, "nightly", options, env.time).oncePer(period, Mono.just(1)));
    env.advanceTime(Duration.ofSeconds(3));

    return run;
  }

  @Test
  void refusalByAnOverloadedLockerIsRetried() {
    assertThat(triggerBehind(1, 250, PERIOD).value()).isOne();
  }

  @Test
  void retryThatIsSentInTimeRunsTheJobDespiteASlowResponse() {
    assertThat(triggerBehind(1, 300, Duration.ofSeconds(2)).value()).isOne();
  }

  @Test
  void refusalIsNotRetriedAfterHalfTheMinimumHold() {
    SignalProbe<Integer> run = triggerBehind(120, 5, Duration.ofMillis(360));

    assertThat(run.error(LockStoreException.class)).hasMessageContaining("maxWaiters");
  }

  /** The retry is sent after 400 ms, and the store runs it after 1,050 ms. */
  @Test
  void retryThatIsGrantedAfterTheMinimumHoldDoesNotRunTheJob() {
    SignalProbe<Integer> run = triggerBehind(2, 350, Duration.ofSeconds(2));

    assertThat(run.error(LockStoreException.class).isLimitExceeded()).isTrue();
  }

  @Test
  void retryThatIsGrantedWithinTheMinimumHoldRunsTheJobEvenAfterATtl() {
    assertThat(triggerBehind(2, 350, PERIOD, OPTIONS.ttl(Duration.ofSeconds(1))).value()).isOne();
  }

  /** The retry comes after 100 ms, and the throttle has room for it after about 550 ms. */
  @Test
  void throttleCountsFromTheTriggerAndNotFromTheRetry() {
    SignalProbe<Integer> run = triggerBehind(120, 5, Duration.ofSeconds(2));

    assertThat(run.error(LockStoreException.class).isLimitExceeded()).isTrue();
  }
}
