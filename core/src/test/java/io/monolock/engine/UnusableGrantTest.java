// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A permit is granted with options that the head of the queue does not have. */
class UnusableGrantTest {

  private static final LockOptions PERMIT = LockOptions.of(Duration.ofSeconds(30)).permits(2);

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void grantGoesToHeadEvenIfItsTransferIsDelayed() {
    Lock local = env.get(env.locker.acquire("a", PERMIT));
    Lock remote = env.get(env.otherLocker().acquire("a", PERMIT));
    SignalProbe<Lock> head = env.run(env.locker.acquire("a", PERMIT.metadata("head")));
    SignalProbe<Lock> next = env.run(env.locker.acquire("a", PERMIT.metadata("next")));
    env.advanceTime(Duration.ofMillis(20));
    HeldBack delayed = HeldBack.reply();
    env.store.next(TRANSFER, delayed);
    env.store.always(TRANSFER, ScriptedStore.repliesAfter(Duration.ofMillis(1), env.time));

    env.run(local.release());
    env.run(remote.release());
    env.advanceTime(Duration.ofMillis(1_500));

    assertThat(env.store.count(TRANSFER)).isLessThan(5);
    delayed.letThrough();
    env.advanceTime(Duration.ofMillis(20));
    assertThat(head.value().isValid()).isTrue();
    assertThat(next.value().isValid()).isTrue();
  }

  @Test
  void headThatWasOvertakenInStoreGetsFirstTransferDespiteLatency() {
    Lock remote = env.get(env.otherLocker().acquire("a", PERMIT));
    env.get(env.otherLocker().acquire("a", PERMIT));
    // The store subtracts the time waited from its own clock, so a slow command arrives "later".
    CallOutcome slow = ScriptedStore.delayedByBrokenConnection(Duration.ofMillis(3), env.time);
    env.store.next(ACQUIRE, slow).always(TRANSFER, slow);
    SignalProbe<Lock> head = env.run(env.locker.acquire("a", PERMIT.metadata("head")));
    env.run(env.locker.acquire("a", PERMIT.metadata("next")));
    env.advanceTime(Duration.ofMillis(4));

    env.run(remote.release());
    env.advanceTime(Duration.ofMillis(1_500));

    assertThat(env.store.count(TRANSFER)).isOne();
    assertThat(head.value().isValid()).isTrue();
  }
}
