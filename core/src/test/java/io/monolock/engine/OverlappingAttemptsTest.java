// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.LEAVE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A transfer overtakes an earlier attempt of the same waiter. */
class OverlappingAttemptsTest {

  private static final LockOptions PERMIT = LockOptions.of(Duration.ofSeconds(30)).permits(2);

  private final VirtualLocker env = new VirtualLocker();

  @Test
  void queueEntryOfOvertakenAttemptIsRemovedWhenReleaseFindsLoss() {
    Lock local = env.get(env.locker.acquire("a", PERMIT));
    env.get(env.otherLocker().acquire("a", PERMIT));
    HeldBack attempt = HeldBack.call();
    HeldBack transfer = HeldBack.reply();
    env.store.next(ACQUIRE, attempt).next(TRANSFER, transfer);
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", PERMIT.metadata("waiter")));
    env.run(local.release());
    env.get(env.otherLocker().forceRelease("a"));
    env.get(env.otherLocker().acquire("a"));
    attempt.letThrough();
    transfer.letThrough();
    env.advanceTime(Duration.ofMillis(1));

    assertThat(env.get(waiter.value().release())).isFalse();

    assertThat(env.store.count(LEAVE)).isOne();
  }
}
