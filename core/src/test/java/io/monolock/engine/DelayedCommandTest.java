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
import io.monolock.store.StoreProblem;
import java.time.Duration;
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
