// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.fails;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockLostException.Reason;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.scheduler.Schedulers;

/** Several acquisitions in one locker that use the same caller-supplied token. */
class CallerSuppliedTokenTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(30)).token("job-42-0123456789abcde");

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void lateReplyToCancelledAcquisitionDoesNotReleaseRetry() {
    HeldBack reply = HeldBack.reply();
    env.store.next(ACQUIRE, reply);
    env.run(env.locker.acquire("a", OPTIONS)).cancel();
    Lock retried = env.get(env.locker.acquire("a", OPTIONS));

    reply.letThrough();
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(retried.isValid()).isTrue();
    assertThat(env.isFree("a")).as("free in the store").isFalse();
    assertThat(env.run(env.otherLocker().tryAcquire("a", OPTIONS.token("x".repeat(22)))).values)
        .isEmpty();
  }

  @Test
  void releaseOfLostHandleEndsCurrentHandleOfSameToken() {
    Lock lost = lostLock(Duration.ZERO);
    Lock current = env.get(env.locker.acquire("a", OPTIONS));
    SignalProbe<Object> kept = env.run(current.keepAlive());

    env.get(lost.release());

    assertThat(env.isFree("a")).isTrue();
    assertThat(current.isValid()).isFalse();
    assertThat(kept.error(LockLostException.class).reason()).isEqualTo(Reason.RELEASED);
    assertThat(env.get(current.release())).isFalse();
  }

  @Test
  void lockIsLostWhenOtherCallWithSameTokenFindsKeyMissing() {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS));
    Lock other = env.get(env.locker.acquire("b", OPTIONS));
    env.advanceTime(Duration.ofMillis(1));
    env.get(env.otherLocker().forceRelease("a"));

    String token = OPTIONS.token().orElseThrow();
    assertThat(env.run(env.locker.attach(List.of("a"), token, OPTIONS)).values).isEmpty();
    assertThat(lock.isValid()).isFalse();
    assertThat(other.isValid()).isTrue();
  }

  @Test
  void cleanupOfRemainingKeysDoesNotAffectReacquiredLock() {
    Lock first = env.get(env.locker.acquire(List.of("a", "b"), OPTIONS));
    env.get(env.otherLocker().forceRelease("b"));

    env.run(first.release());
    Lock second = env.get(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(20));

    assertThat(env.get(second.ttl())).isEqualTo(Duration.ofSeconds(10));
    assertThat(env.get(second.release())).isTrue();
  }

  @Test
  void remainingKeysAreFreedIfOneKeyWasLost() {
    Lock lock = env.get(env.locker.acquire(List.of("a", "b"), OPTIONS));
    env.get(env.otherLocker().forceRelease("b"));

    assertThat(env.get(lock.release())).isFalse();

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void keysOfOverlappingHandleAreFreedWhileSameTokenWaits() {
    Lock released = env.get(env.locker.acquire(List.of("a", "b"), OPTIONS));
    env.get(env.locker.acquire(List.of("b", "c"), OPTIONS));
    env.get(env.otherLocker().acquire("d", OPTIONS.token("x".repeat(22))));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire(List.of("c", "d"), OPTIONS));

    env.get(released.release());

    assertThat(waiter.isPending()).isTrue();
    assertThat(env.isFree("c")).isTrue();
  }

  @Test
  void grantReleasedBeforeDeliveryIsRetriedWithoutLossEvent() {
    SignalProbe<Lock> second = new SignalProbe<>();
    env.locker
        .acquire("a", OPTIONS)
        .flatMap(
            first -> {
              env.locker.acquire("a", OPTIONS).subscribe(second);
              return first.release();
            })
        .subscribe();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(second.value().isValid()).isTrue();
    assertThat(env.observed.events)
        .containsExactly(
            "acquired [a] attempts=1", "released [a] wasOurs=true", "acquired [a] attempts=2");
  }

  @Test
  void acquisitionWaitsForReleaseOfLostHandle() {
    Lock lost = lostLock(Duration.ZERO);
    HeldBack release = HeldBack.call();
    env.store.next(RELEASE, release);
    env.run(lost.release());

    SignalProbe<Lock> next = env.run(env.locker.acquire("a", OPTIONS));
    assertThat(next.isPending()).isTrue();
    release.letThrough();

    assertThat(next.value().isValid()).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void releaseOfLostHandleRespectsHoldAtLeast() {
    Lock lost = lostLock(Duration.ofMinutes(2));
    env.get(env.locker.acquire("a", OPTIONS));

    env.get(lost.release());

    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofSeconds(89));
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void closeCompletesImmediatelyAfterLostHandlesAreReleased() {
    Lock lost = lostLock(Duration.ZERO);
    Lock current = env.get(env.locker.acquire("a", OPTIONS));
    env.get(lost.release());
    env.get(current.release());
    env.get(lost.release());

    assertThat(env.run(env.locker.close()).isPending()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 600})
  void acquireAndAttachWaitForRetriedReleaseOfSameToken(int holdAtLeast) {
    Lock first =
        env.get(env.locker.acquire("a", OPTIONS.holdAtLeast(Duration.ofMillis(holdAtLeast))));
    env.store.always(RELEASE, fails(StoreProblem.Reason.SERVER_STATE, true));
    SignalProbe<Boolean> released = env.run(first.release());
    SignalProbe<Lock> attached = env.run(env.locker.attach(List.of("a"), first.token(), OPTIONS));
    SignalProbe<Lock> acquired = env.run(env.locker.acquire("a", OPTIONS));
    assertThat(released.isPending()).isTrue();

    env.store.heal(RELEASE);
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(released.values).containsExactly(true);
    assertThat(attached.values).hasSize(holdAtLeast == 0 ? 0 : 1);
    assertThat(attached.isPending()).isFalse();
    assertThat(acquired.value().isValid()).isTrue();
    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void releaseBackoffDoesNotDelayAcquisition() {
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    env.store.always(RELEASE, fails(StoreProblem.Reason.SERVER_STATE, true));
    env.run(first.release());
    env.advanceTime(Duration.ofMillis(900)); // the release is now in an 800 ms backoff

    SignalProbe<Lock> second = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(100));
    env.store.heal(RELEASE);
    env.advanceTime(Duration.ofMillis(60));

    assertThat(second.value().isValid()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void acquisitionIsRepeatedIfKeysAreReleasedConcurrently(boolean waits) {
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    HeldBack reply = HeldBack.reply();
    env.store.next(ACQUIRE, reply);
    SignalProbe<Lock> second =
        env.run(waits ? env.locker.acquire("a", OPTIONS) : env.locker.tryAcquire("a", OPTIONS));

    env.get(first.release().doOnSubscribe(any -> reply.letThrough()));
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(second.value().isValid()).isTrue();
    assertThat(env.isFree("a")).as("free in the store").isFalse();
  }

  @Test
  void locallyExpiredLockIsNotReleasedWhileAttachedElsewhere() {
    VirtualLocker env = new VirtualLocker(builder -> builder.publishOn(Schedulers.immediate()));
    Lock lost = env.get(env.locker.acquire("a", OPTIONS));
    Lock other = env.get(env.locker.acquire("b", OPTIONS.ttl(Duration.ofMinutes(2))));
    Lock attached =
        env.get(
            env.otherLocker()
                .attach(List.of("a"), lost.token(), OPTIONS.ttl(Duration.ofMinutes(2))));
    lost.keepAlive().subscribe(any -> {}, e -> other.extend(Duration.ofMinutes(3)).subscribe());
    env.store.always(EXTEND, fails(StoreProblem.Reason.SERVER_STATE, true));

    env.advanceTime(Duration.ofSeconds(31));

    assertThat(lost.isValid()).isFalse();
    assertThat(attached.isValid()).isTrue();
    assertThat(env.isFree("a")).as("free in the store").isFalse();
  }

  private Lock lostLock(Duration holdAtLeast) {
    Lock lock = env.get(env.locker.acquire("a", OPTIONS.holdAtLeast(holdAtLeast)));
    env.advanceTime(Duration.ofSeconds(31));
    assertThat(lock.isValid()).isFalse();
    return lock;
  }
}
