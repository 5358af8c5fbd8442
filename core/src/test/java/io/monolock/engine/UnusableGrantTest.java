// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A permit is granted with options that the head of the queue does not have. */
class UnusableGrantTest {

  private static final LockOptions PERMIT = LockOptions.of(Duration.ofSeconds(30)).permits(2);

  private final VirtualLocker virtual = new VirtualLocker();

  @Test
  void grantGoesToTheHeadEvenIfItsTransferIsDelayed() {
    Lock local = virtual.get(virtual.locker.acquire("a", PERMIT));
    Lock remote = virtual.get(virtual.another().acquire("a", PERMIT));
    SignalProbe<Lock> head = virtual.run(virtual.locker.acquire("a", PERMIT.metadata("head")));
    SignalProbe<Lock> next = virtual.run(virtual.locker.acquire("a", PERMIT.metadata("next")));
    virtual.pass(Duration.ofMillis(20));
    HeldBack delayed = HeldBack.answer();
    virtual.store.next(TRANSFER, delayed);
    virtual.store.always(TRANSFER, ScriptedStore.answersAfter(Duration.ofMillis(1), virtual.time));

    virtual.run(local.release());
    virtual.run(remote.release());
    virtual.pass(Duration.ofMillis(1_500));

    assertThat(virtual.store.count(TRANSFER)).isLessThan(5);
    delayed.letThrough();
    virtual.pass(Duration.ofMillis(20));
    assertThat(head.value().isValid()).isTrue();
    assertThat(next.value().isValid()).isTrue();
  }
}
