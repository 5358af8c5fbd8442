// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.replies;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Another holder's TTL can be too long to fit into a {@code long} of nanoseconds. */
class LongForeignTtlTest {

  private static final Duration HUGE_TTL = Duration.ofMillis(10_000_000_000_000L);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(5)).waitAtMost(Duration.ofSeconds(60));

  private final VirtualLocker env = new VirtualLocker();

  /** The key is free again after the first attempt. */
  private void refuseOnce() {
    env.store.next(ACQUIRE, replies(new Grant.Busy(Optional.of(HUGE_TTL))));
  }

  @Test
  void waiterRetriesOnWakeUp() {
    refuseOnce();
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS));
    env.store.wakeUp("a");
    env.advanceTime(Duration.ofMillis(10));

    assertThat(waiter.values).hasSize(1);
  }

  @Test
  void waiterRetriesAccordingToRetrySpec() {
    refuseOnce();
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(2));

    assertThat(waiter.values).hasSize(1);
  }

  @Test
  void singleAttemptReportsKeyAsBusy() {
    refuseOnce();
    SignalProbe<Lock> trying = env.run(env.locker.tryAcquire("a", OPTIONS));
    refuseOnce();
    SignalProbe<Lock> once = env.run(env.locker.acquire("b", OPTIONS.waitAtMost(Duration.ZERO)));

    assertThat(trying.values).isEmpty();
    assertThat(trying.error).isNull();
    assertThat(trying.end).as("end").isNotNull();
    assertThat(once.error(LockNotAcquiredException.class).retryAfter()).contains(HUGE_TTL);
  }
}
