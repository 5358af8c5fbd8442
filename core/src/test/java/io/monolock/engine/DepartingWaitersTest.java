// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;

/** Thousands of waiters in one queue time out or cancel at the same time. */
class DepartingWaitersTest {

  private static final int WAITERS = 5_000;
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(60)).waitAtMost(Duration.ofMinutes(2));

  private final VirtualLocker env = new VirtualLocker();
  private Lock otherProcessLock;

  @BeforeEach
  void holdInOtherProcess() {
    otherProcessLock =
        env.get(env.otherLocker().tryAcquire("a", LockOptions.of(Duration.ofMinutes(10))));
  }

  private Disposable waiters(Duration atMost) {
    Disposable waiters =
        Flux.range(0, WAITERS)
            .flatMap(
                i -> env.locker.acquire("a", OPTIONS.waitAtMost(atMost)).onErrorComplete(), WAITERS)
            .subscribe();
    env.time.advanceTime();
    return waiters;
  }

  private void assertAcquiresAfterRelease(SignalProbe<Lock> waiter) {
    assertThat(waiter.isPending()).isTrue();
    env.run(otherProcessLock.release());
    env.store.wakeUp("a");
    env.advanceTime(Duration.ofMillis(10)); // a wake-up is delayed by 5 ms at most
    assertThat(waiter.values).hasSize(1);
  }

  @Test
  void fiveThousandTimeoutsCostAtMostFiftyCommands() {
    waiters(Duration.ofSeconds(5));
    SignalProbe<Lock> remaining = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(4_900));
    long sent = env.store.count(ACQUIRE);

    env.advanceTime(Duration.ofMillis(200));
    assertThat(env.store.count(ACQUIRE) - sent).as("commands").isLessThanOrEqualTo(50);
    assertAcquiresAfterRelease(remaining);
  }

  @Test
  void waitersTimingOutAtSteadyRateCauseFewAttempts() {
    for (int i = 0; i < 1_000; i++) {
      env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(5))));
      env.advanceTime(Duration.ofMillis(3));
    }
    env.advanceTime(Duration.ofSeconds(2));
    long sent = env.store.count(ACQUIRE);

    env.advanceTime(Duration.ofSeconds(3));

    assertThat(env.queueCount()).isZero();
    assertThat(env.store.count(ACQUIRE) - sent).as("commands").isLessThanOrEqualTo(10);
  }

  @Test
  void fiveThousandCancelsCostAtMostFiftyCommands() {
    Disposable waiters = waiters(Duration.ofMinutes(1));
    SignalProbe<Lock> remaining = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofMillis(4_900));
    long sent = env.store.count(ACQUIRE);

    waiters.dispose();
    env.advanceTime(Duration.ofMillis(200));
    assertThat(env.store.count(ACQUIRE) - sent).as("commands").isLessThanOrEqualTo(50);
    assertAcquiresAfterRelease(remaining);
  }

  @Test
  void cancellingWaitersOfMixedModesCostsAtMostFiftyCommands() {
    List<LockOptions> modes = List.of(OPTIONS, OPTIONS.shared(true), OPTIONS.permits(3));
    Disposable waiters =
        Flux.range(0, WAITERS)
            .flatMap(i -> env.locker.acquire("a", modes.get(i % modes.size())), WAITERS)
            .subscribe();
    env.advanceTime(Duration.ofMillis(900));
    SignalProbe<Lock> remaining = env.run(env.locker.acquire("a", OPTIONS));
    int sent = env.store.calls().size();

    waiters.dispose();
    env.advanceTime(Duration.ofMillis(10));
    assertThat(env.store.calls().size() - sent).as("commands").isLessThanOrEqualTo(50);
    assertAcquiresAfterRelease(remaining);
  }
}
