// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Held locks are verified as soon as the store switches to another primary. */
class PrimaryChangeTest {

  private static final Duration TTL = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(TTL);

  private final VirtualLocker v = new VirtualLocker();

  private void failOver() {
    v.store.changePrimary();
    v.pass(Duration.ZERO);
  }

  @Test
  void missingLocksAreLostAtOnce() {
    Lock manual = v.get(v.locker.acquire("manual", OPTIONS));
    Lock reader = v.get(v.locker.acquire("reader", OPTIONS.shared(true)));
    SignalProbe<Object> scope = v.run(v.locker.withLock("scoped", OPTIONS, Mono.never()));
    List.of("manual", "reader", "scoped").forEach(key -> v.get(v.memory.forceRelease(key)));

    failOver();

    assertThat(manual.isValid()).isFalse();
    assertThat(reader.isValid()).isFalse();
    assertThat(scope.error(LockLostException.class).reason())
        .isEqualTo(LockLostException.Reason.TAKEN);
  }

  @Test
  void unreplicatedTtlIsRestoredWithoutMovingTheDeadline() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    v.pass(Duration.ofSeconds(10));
    v.get(v.memory.release(LockKeys.of("a"), lock.token(), Duration.ofSeconds(1)));
    Duration remaining = lock.remaining();

    failOver();

    assertThat(lock.remaining()).isEqualTo(remaining);
    assertThat(v.get(lock.ttl())).isBetween(remaining, Duration.ofSeconds(20));
  }

  @Test
  void failedCheckIsRetried() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    v.get(v.memory.forceRelease("a"));
    v.store.next(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOver();
    assertThat(lock.isValid()).isTrue();

    v.pass(Duration.ofMillis(250));

    assertThat(lock.isValid()).isFalse();
  }

  @Test
  void unverifiedLeaseIsNotHandedToTheNextWaiter() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    SignalProbe<Lock> next = v.run(v.locker.acquire("a", OPTIONS));
    v.get(v.memory.forceRelease("a"));
    v.get(v.another().acquire("a", OPTIONS));
    v.store.always(EXTEND, ScriptedStore.fails(StoreProblem.Reason.UNAVAILABLE, true));
    failOver();

    assertThat(v.get(lock.release())).isFalse();
    assertThat(next.isPending()).isTrue();
  }

  @Test
  void extensionThatWasInFlightIsRepeatedOnTheNewPrimary() {
    Lock lock = v.get(v.locker.acquire("a", OPTIONS));
    HeldBack response = HeldBack.answer();
    v.store.next(EXTEND, response);
    v.run(lock.extend(Duration.ofHours(1)));
    v.get(v.memory.release(LockKeys.of("a"), lock.token(), TTL));
    failOver();

    response.letThrough();

    assertThat(v.get(lock.ttl())).isGreaterThan(lock.remaining());
  }

  @Test
  void grantThatWasInFlightIsVerifiedToo() {
    HeldBack grant = HeldBack.answer();
    v.store.next(ScriptedStore.StoreOperation.ACQUIRE, grant);
    SignalProbe<Lock> probe = v.run(v.locker.acquire("a", OPTIONS));
    v.get(v.memory.forceRelease("a"));
    v.get(v.another().acquire("a", OPTIONS));
    v.pass(Duration.ofMillis(1));
    failOver();

    grant.letThrough();
    v.pass(Duration.ZERO);

    assertThat(probe.values).noneMatch(Lock::isValid);
  }
}
