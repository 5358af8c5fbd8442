// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.AcquireRequest;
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

  private final VirtualLocker env = new VirtualLocker();

  @ParameterizedTest
  @ValueSource(ints = {500, 2_500, 8_900})
  void delayedExtensionDoesNotOutliveHoldAtLeast(int delayMillis) {
    releaseBeforeDelayedExtension(Duration.ofMillis(delayMillis));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void delayedAcquisitionDoesNotOutliveHoldAtLeast() {
    env.store.next(
        ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofSeconds(8), env.time));
    env.get(env.locker.tryWithLock("a", JOB, Mono.just(1)));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void delayedAcquisitionIsReleasedAfterOutage() {
    env.store.next(
        ACQUIRE, ScriptedStore.delayedByBrokenConnection(Duration.ofSeconds(2), env.time));
    env.get(env.locker.tryWithLock("a", OPTIONS, Mono.just(1)));
    env.store.always(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    env.advanceTime(Duration.ofSeconds(8));
    assertThat(env.isFree("a")).isFalse();

    env.store.heal(RELEASE);
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void finalReleaseIsRetriedAfterOutage() {
    releaseBeforeDelayedExtension(Duration.ofSeconds(8));
    env.store.always(RELEASE, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    env.advanceTime(Duration.ofSeconds(20));
    assertThat(env.isFree("a")).isFalse();

    env.store.heal(RELEASE);
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void acquisitionInFlightDoesNotDelayReleaseOfGeneratedToken() {
    env.store.next(ACQUIRE, ScriptedStore.neverReplies());
    SignalProbe<Lock> lock = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(3));

    assertThat(env.get(lock.value().release())).isTrue();
    assertThat(env.isFree("a")).isTrue();
  }

  @Test
  void releaseWaitsForAcquisitionWithCallerSuppliedToken() {
    LockOptions withToken =
        OPTIONS.token("t".repeat(22)).retry(Retry.fixedDelay(9, Duration.ofHours(1)));
    Lock first = env.get(env.locker.acquire("a", withToken));
    HeldBack grant = HeldBack.reply();
    env.store.next(ACQUIRE, grant);
    SignalProbe<Lock> second = env.run(env.locker.acquire("a", withToken));
    env.advanceTime(Duration.ofSeconds(3));

    env.run(first.release());
    assertThat(env.store.count(RELEASE)).isZero();
    grant.letThrough();
    env.advanceTime(Duration.ofSeconds(1));

    assertThat(env.get(second.value().ttl())).isPositive();
  }

  @Test
  void acquisitionWithoutReplyDoesNotOutliveHoldAtLeast() {
    env.store.next(ACQUIRE, ScriptedStore.neverReplies());
    env.run(env.locker.tryWithLock("a", JOB, Mono.just(1)));
    env.advanceTime(Duration.ofSeconds(2));

    env.get(
        env.memory.acquire(
            new AcquireRequest(LockKeys.of("a"), env.store.tokens().get(0), "", JOB.ttl(), false)));

    assertFreedWhenMinimumHoldEnds();
  }

  @Test
  void extensionInDoubtDoesNotReleaseDetachedKey() {
    Lock lock = env.get(env.locker.acquire("a", JOB));
    String token = lock.token();
    env.store.next(EXTEND, ScriptedStore.replyLost());
    env.run(lock.extend(JOB.ttl()));
    env.get(lock.releaseAndKeepFor(JOB.holdAtLeast()));
    env.get(env.otherLocker().acquire("a", OPTIONS.token(token)));

    env.advanceTime(Duration.ofSeconds(11));

    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void acquisitionInDoubtDoesNotReleaseLockAttachedElsewhere() {
    env.store.next(ACQUIRE, ScriptedStore.neverReplies());
    SignalProbe<Lock> lock = env.run(env.locker.tryAcquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(2));
    env.get(
        env.otherLocker()
            .attach(List.of("a"), lock.value().token(), OPTIONS.ttl(Duration.ofHours(1))));

    env.advanceTime(Duration.ofMinutes(1));

    assertThat(env.isFree("a")).isFalse();
  }

  @Test
  void releaseOfOtherKeyDoesNotFailAttach() {
    String token = "t".repeat(22);
    env.get(env.otherLocker().acquire("a", OPTIONS.token(token)));
    Lock unrelated = env.get(env.locker.acquire("b", OPTIONS.token(token)));
    HeldBack response = HeldBack.reply();
    env.store.next(EXTEND, response);
    SignalProbe<Lock> attached = env.run(env.locker.attach(List.of("a"), token, OPTIONS));

    env.get(unrelated.release());
    response.letThrough();

    assertThat(attached.value().isValid()).isTrue();
  }

  @Test
  void lateGrantOfFailedAttachDoesNotReleaseNewerLock() {
    String token = "t".repeat(22);
    LockOptions fenced = OPTIONS.token(token).fenced(true);
    HeldBack grant = HeldBack.reply();
    env.store.next(EXTEND, ScriptedStore.replies(true)).next(ACQUIRE, grant);
    env.run(env.locker.attach(List.of("a"), token, fenced));
    env.advanceTime(Duration.ofSeconds(2));
    env.get(env.locker.acquire("a", fenced));

    grant.letThrough();

    assertThat(env.isFree("a")).isFalse();
  }

  private void releaseBeforeDelayedExtension(Duration delay) {
    Lock lock = env.get(env.locker.acquire("a", JOB));
    env.store.next(EXTEND, ScriptedStore.delayedByBrokenConnection(delay, env.time));
    env.run(lock.extend(Duration.ofHours(1)));
    assertThat(env.get(lock.release())).isTrue();
  }

  private void assertFreedWhenMinimumHoldEnds() {
    env.advanceTime(MINIMUM_HOLD.minusMillis(1));
    assertThat(env.isFree("a")).isFalse();
    env.advanceTime(Duration.ofMillis(1));
    assertThat(env.isFree("a")).isTrue();
  }
}
