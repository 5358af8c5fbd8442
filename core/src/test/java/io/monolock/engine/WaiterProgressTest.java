// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.engine.ScriptedStore.fails;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.junit.jupiter.api.Test;
import reactor.test.util.RaceTestUtils;
import reactor.util.retry.Retry;

/** Waiters make progress although the store sends no wake-ups and their retry delay is long. */
class WaiterProgressTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofMinutes(30))
          .waitAtMost(Duration.ofMinutes(20))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMinutes(10)));

  private static final Duration SOON = Duration.ofMillis(50);

  private VirtualLocker env = new VirtualLocker();

  private void assertWaiterAcquiresIfRefusalRacesWithRelease() {
    Lock holder = env.get(env.locker.acquire("a", OPTIONS));
    HeldBack refusal = HeldBack.reply();
    env.store.next(ACQUIRE, refusal);
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS));
    env.run(holder.release());
    refusal.letThrough();
    env.advanceTime(SOON);

    assertThat(waiter.values).as("the waiter's locks").hasSize(1);
  }

  @Test
  void waiterRefusedDuringHandoffAcquires() {
    assertWaiterAcquiresIfRefusalRacesWithRelease();
  }

  @Test
  void waiterRefusedWhileLockerYieldsRetries() {
    env = new VirtualLocker(builder -> builder.turn(Duration.ZERO));
    assertWaiterAcquiresIfRefusalRacesWithRelease();
  }

  /** The waiter uses a different TTL, which forces a transfer instead of a local handoff. */
  private void assertWaiterAcquiresAfterFailedTransfer(Lock holder) {
    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", OPTIONS.ttl(Duration.ofMinutes(20))));
    env.store.next(TRANSFER, fails(StoreProblem.Reason.SERVER_STATE, true));
    SignalProbe<Boolean> release = env.run(holder.release());
    env.advanceTime(SOON);

    assertThat(release.value()).isTrue();
    assertThat(waiter.values).as("the waiter's locks").hasSize(1);
  }

  @Test
  void waiterBehindAcquiredLockAcquiresAfterFailedTransfer() {
    assertWaiterAcquiresAfterFailedTransfer(env.get(env.locker.acquire("a", OPTIONS)));
  }

  @Test
  void waiterBehindAttachedLockAcquiresAfterFailedTransfer() {
    String token = env.get(env.otherLocker().acquire("a", OPTIONS)).token();
    Lock attached = env.get(env.locker.attach(List.of("a"), token, OPTIONS));
    assertWaiterAcquiresAfterFailedTransfer(attached);
  }

  /** Acquires the lock by waiting for it, so that the wait queue knows the holder. */
  private void holdAfterWaiting() {
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    SignalProbe<Lock> second = env.run(env.locker.acquire("a", OPTIONS));
    env.get(first.release());
    assertThat(second.values).hasSize(1);
  }

  @Test
  void waiterAcquiresAfterLocalLockIsForceReleased() {
    holdAfterWaiting();
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(SOON); // the waiter's first attempt is refused

    env.get(env.locker.forceRelease("a"));
    env.advanceTime(SOON);

    assertThat(waiter.values).as("the waiter's locks").hasSize(1);
  }

  @Test
  void waiterBehindDeletedLockAcquiresAfterOtherTokenReleases() {
    holdAfterWaiting();
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(SOON); // the waiter's first attempt is refused
    env.get(env.memory.forceRelease("a"));
    Lock other = env.get(env.locker.acquire("a", OPTIONS.token("x".repeat(22))));
    assertThat(waiter.isPending()).isTrue();

    env.get(other.release());
    env.advanceTime(SOON);

    assertThat(waiter.values).as("the waiter's locks").hasSize(1);
  }

  /** Virtual time runs a due task immediately, on the thread that schedules it. */
  @Test
  void fairWaitersAreServedAfterLongTimeSlice() {
    Lock holder = env.get(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(200));
    SignalProbe<Lock> first = env.run(env.locker.acquire("a", OPTIONS.fair(true)));
    SignalProbe<Lock> second = env.run(env.locker.acquire("a", OPTIONS.fair(true)));

    env.get(holder.release());
    env.advanceTime(SOON); // the locker yields to other processes first
    env.get(first.value().release());
    env.advanceTime(SOON);

    assertThat(second.values).as("the second waiter's locks").hasSize(1);
  }

  @Test
  void headPollsEverySecondIfSecondWaiterRacesWithRefusal() {
    env.get(env.otherLocker().acquire("a", LockOptions.of(Duration.ofDays(1))));
    for (int round = 0; round < 500; round++) {
      SignalProbe<Lock> first = new SignalProbe<>();
      SignalProbe<Lock> second = new SignalProbe<>();
      int pause = ThreadLocalRandom.current().nextInt(400);
      long sent = env.store.count(ACQUIRE);
      RaceTestUtils.race(
          () -> env.locker.acquire("a", OPTIONS).subscribe(first),
          () -> {
            for (int i = 0; i < pause; i++) {
              Thread.onSpinWait();
            }
            env.locker.acquire("a", OPTIONS).subscribe(second);
          });
      env.advanceTime(Duration.ofMillis(2_500));

      assertThat(env.store.count(ACQUIRE) - sent)
          .as("attempts of round %s in 2.5 s", round)
          .isGreaterThanOrEqualTo(3);
      first.cancel();
      second.cancel();
      env.time.advanceTime();
    }
  }
}
