// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.groups.Tuple.tuple;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockActivity.State;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Checks the holders and waiters that {@code activity()} lists. */
class ActivityTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private final VirtualLocker env = new VirtualLocker();

  private LockActivity singleActivity() {
    assertThat(env.locker.activity()).hasSize(1);
    return env.locker.activity().get(0);
  }

  @Test
  void activityIsInitiallyEmpty() {
    assertThat(env.locker.activity()).isEmpty();
  }

  @Test
  void heldLockIsListedWithAgeAndRemainingTime() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.advanceTime(Duration.ofSeconds(2));

    LockActivity activity = singleActivity();

    assertThat(activity.keys()).isEqualTo(Set.of("a"));
    assertThat(activity.state()).isEqualTo(State.HELD);
    assertThat(activity.age()).isEqualTo(Duration.ofSeconds(2));
    assertThat(activity.remaining()).isEqualTo(lock.remaining());
  }

  @Test
  void scopedLockIsListed() {
    env.run(env.locker.withLock("a", TTL, Mono.never()));

    assertThat(singleActivity().state()).isEqualTo(State.HELD);
  }

  @Test
  void attachedLockIsListed() {
    Lock lock = env.get(env.otherLocker().acquire("a", TTL));

    env.get(env.locker.attach(lock.keys(), lock.token(), LockOptions.of(TTL)));

    assertThat(singleActivity().state()).isEqualTo(State.HELD);
  }

  @Test
  void waitersAreListedOldestFirst() {
    env.get(env.otherLocker().acquire("a", TTL));
    env.run(env.locker.acquire("a", TTL));
    env.advanceTime(Duration.ofSeconds(1));
    env.run(env.locker.acquire("a", TTL));

    assertThat(env.locker.activity())
        .extracting(LockActivity::state, LockActivity::age)
        .containsExactly(
            tuple(State.WAITING, Duration.ofSeconds(1)), tuple(State.WAITING, Duration.ZERO));
  }

  @Test
  void releaseInFlightIsListed() {
    Lock lock = env.get(env.locker.acquire("a", TTL));
    env.store.next(StoreOperation.RELEASE, ScriptedStore.neverReplies());

    env.run(lock.release());

    assertThat(singleActivity().state()).isEqualTo(State.RELEASING);
    assertThat(singleActivity().remaining()).isZero();
  }

  @Test
  void releasedCancelledAndExpiredLocksAreNotListed() {
    env.get(env.get(env.locker.acquire("a", TTL)).release());
    env.get(env.otherLocker().acquire("a", Duration.ofHours(1)));
    SignalProbe<Lock> cancelled = env.run(env.locker.acquire("a", TTL));
    cancelled.cancel();
    env.get(env.locker.acquire("b", TTL));
    env.advanceTime(TTL);

    assertThat(env.locker.activity()).isEmpty();
  }

  @Test
  void cancelledWaiterIsNotListedWhileAttemptIsInFlight() {
    env.store.next(StoreOperation.ACQUIRE, ScriptedStore.neverReplies());
    SignalProbe<Lock> probe = env.run(env.locker.acquire("a", TTL));
    assertThat(singleActivity().state()).isEqualTo(State.WAITING);

    probe.cancel();

    assertThat(env.locker.activity()).isEmpty();
  }

  @Test
  void idsMatchObserverIds() {
    env.get(env.locker.acquire("a", TTL));

    assertThat(env.observed.ids).contains(singleActivity().id());
  }

  @Test
  void idsAreUniqueAcrossLockers() {
    ReactiveLocker other = env.otherLocker();
    env.get(env.locker.acquire("a", TTL));
    env.get(other.acquire("b", TTL));

    assertThat(other.activity())
        .extracting(LockActivity::id)
        .hasSize(1)
        .doesNotContain(singleActivity().id());
  }
}
