// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Commands that reach the store after the release of their lock, or never. */
class DelayedCommandTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(12));
  private static final Duration MINIMUM_HOLD = Duration.ofSeconds(9);
  private static final LockOptions JOB = OPTIONS.holdAtLeast(MINIMUM_HOLD);

  private final VirtualLocker v = new VirtualLocker();

  @ParameterizedTest
  @ValueSource(ints = {500, 2_500, 8_900})
  void delayedExtensionDoesNotOutliveHoldAtLeast(int delayMillis) {
    releaseBeforeDelayedExtension(Duration.ofMillis(delayMillis));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void delayedAcquisitionDoesNotOutliveHoldAtLeast() {
    v.store.next(ACQUIRE, ScriptedStore.delayedOnABrokenConnection(Duration.ofSeconds(8), v.time));
    v.get(v.locker.tryWithLock("a", JOB, Mono.just(1)));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void delayedAcquisitionIsReleasedAfterAnOutage() {
    v.store.next(ACQUIRE, ScriptedStore.delayedOnABrokenConnection(Duration.ofSeconds(2), v.time));
    v.get(v.locker.tryWithLock("a", OPTIONS, Mono.just(1)));
    v.store.always(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    v.pass(Duration.ofSeconds(8));
    assertThat(v.isFree("a")).isFalse();

    v.store.heal(RELEASE);
    v.pass(Duration.ofSeconds(1));

    assertThat(v.isFree("a")).isTrue();
  }

  @Test
  void finalReleaseIsRetriedAfterAnOutage() {
    releaseBeforeDelayedExtension(Duration.ofSeconds(8));
    v.store.always(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    v.pass(Duration.ofSeconds(20));
    assertThat(v.isFree("a")).isFalse();

    v.store.heal(RELEASE);
    v.pass(Duration.ofSeconds(1));

    assertThat(v.isFree("a")).isTrue();
  }

  @Test
  void unansweredAcquisitionDoesNotDelayTheReleaseOfAGeneratedToken() {
    v.store.next(ACQUIRE, ScriptedStore.swallowed());
    SignalProbe<Lock> lock = v.run(v.locker.acquire("a", OPTIONS));
    v.pass(Duration.ofSeconds(3));

    assertThat(v.get(lock.value().release())).isTrue();
    assertThat(v.isFree("a")).isTrue();
  }

  @Test
  void releaseDoesNotOvertakeTheAcquisitionOfACallerSuppliedToken() {
    LockOptions own = OPTIONS.token("t".repeat(22)).retry(Retry.fixedDelay(9, Duration.ofHours(1)));
    Lock first = v.get(v.locker.acquire("a", own));
    HeldBack grant = HeldBack.answer();
    v.store.next(ACQUIRE, grant);
    SignalProbe<Lock> second = v.run(v.locker.acquire("a", own));
    v.pass(Duration.ofSeconds(3));

    v.run(first.release());
    assertThat(v.store.count(RELEASE)).isZero();
    grant.letThrough();
    v.pass(Duration.ofSeconds(1));

    assertThat(v.get(second.value().ttl())).isPositive();
  }

  @Test
  void unansweredAcquisitionDoesNotOutliveHoldAtLeast() {
    v.store.next(ACQUIRE, ScriptedStore.swallowed());
    v.run(v.locker.tryWithLock("a", JOB, Mono.just(1)));
    v.pass(Duration.ofSeconds(2));

    v.get(v.memory.acquire(LockKeys.of("a"), v.store.tokens().get(0), "", JOB.ttl(), false));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void extensionInDoubtDoesNotEndAnotherLockersUseOfTheToken() {
    Lock lock = v.get(v.locker.acquire("a", JOB));
    String token = lock.token();
    v.store.next(EXTEND, ScriptedStore.answerLost());
    v.run(lock.extend(JOB.ttl()));
    v.get(lock.release());
    v.get(v.another().acquire("a", OPTIONS.token(token)));

    v.pass(Duration.ofSeconds(11));

    assertThat(v.isFree("a")).isFalse();
  }

  @Test
  void unansweredAcquisitionDoesNotEndALockThatAnotherLockerAttached() {
    v.store.next(ACQUIRE, ScriptedStore.swallowed());
    SignalProbe<Lock> lock = v.run(v.locker.tryAcquire("a", OPTIONS));
    v.pass(Duration.ofSeconds(2));
    v.get(v.another().attach(List.of("a"), lock.value().token(), OPTIONS.ttl(Duration.ofHours(1))));

    v.pass(Duration.ofMinutes(1));

    assertThat(v.isFree("a")).isFalse();
  }

  @Test
  void releaseOfAnotherKeyDoesNotFailAnAttach() {
    String token = "t".repeat(22);
    v.get(v.another().acquire("a", OPTIONS.token(token)));
    Lock unrelated = v.get(v.locker.acquire("b", OPTIONS.token(token)));
    HeldBack response = HeldBack.answer();
    v.store.next(EXTEND, response);
    SignalProbe<Lock> attached = v.run(v.locker.attach(List.of("a"), token, OPTIONS));

    v.get(unrelated.release());
    response.letThrough();

    assertThat(attached.value().isValid()).isTrue();
  }

  @Test
  void lateGrantOfAFailedAttachDoesNotEndANewerLockOfTheToken() {
    String token = "t".repeat(22);
    LockOptions fenced = OPTIONS.token(token).fenced(true);
    HeldBack grant = HeldBack.answer();
    v.store.next(EXTEND, ScriptedStore.answers(true)).next(ACQUIRE, grant);
    v.run(v.locker.attach(List.of("a"), token, fenced));
    v.pass(Duration.ofSeconds(2));
    v.get(v.locker.acquire("a", fenced));

    grant.letThrough();

    assertThat(v.isFree("a")).isFalse();
  }

  private void releaseBeforeDelayedExtension(Duration delay) {
    Lock lock = v.get(v.locker.acquire("a", JOB));
    v.store.next(EXTEND, ScriptedStore.delayedOnABrokenConnection(delay, v.time));
    v.run(lock.extend(Duration.ofHours(1)));
    assertThat(v.get(lock.release())).isTrue();
  }

  private void assertFreedWhenMinimumHoldEnds() {
    v.pass(MINIMUM_HOLD.minusMillis(1));
    assertThat(v.isFree("a")).isFalse();
    v.pass(Duration.ofMillis(1));
    assertThat(v.isFree("a")).isTrue();
  }
}
