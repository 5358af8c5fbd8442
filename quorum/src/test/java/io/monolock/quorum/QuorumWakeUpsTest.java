// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static io.monolock.quorum.VirtualQuorum.A;
import static io.monolock.quorum.VirtualQuorum.ALICE;
import static io.monolock.quorum.VirtualQuorum.B;
import static io.monolock.quorum.VirtualQuorum.BOB;
import static io.monolock.quorum.VirtualQuorum.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;

/** How the wake-ups of members reach a waiter. */
class QuorumWakeUpsTest {

  private static final Duration SOON = Duration.ofMillis(5);

  private final VirtualQuorum quorum = new VirtualQuorum();

  /** The fixed random source makes a majority wake the waiter without delay. */
  private final QuorumLockStore store = quorum.store(TTL, builder -> builder.random(() -> 0));

  private final List<LockKeys> wakeUps = new ArrayList<>();
  private final Disposable waiting = store.wakeUps(A, null).subscribe(wakeUps::add);

  @Test
  void anyMemberWakesWaiter() {
    for (TestMember member : quorum.members) {
      member.wake(A);
      quorum.advanceTime(SOON);
    }

    assertThat(wakeUps).containsExactly(A, A, A);
  }

  @Test
  void simultaneousWakeUpsAreCoalesced() {
    quorum.members.forEach(member -> member.wake(A));
    quorum.members.forEach(member -> member.wake(B));
    quorum.advanceTime(SOON);

    assertThat(wakeUps).containsExactly(A);
  }

  /** Otherwise a process that releases the keys and acquires them again would always win. */
  @Test
  void majorityWakesImmediatelyAndRemainingMemberIsIgnored() {
    quorum.member(1).wake(A);
    assertThat(wakeUps).isEmpty();
    quorum.member(3).wake(A);
    assertThat(wakeUps).containsExactly(A);

    quorum.member(2).wake(A);
    quorum.advanceTime(SOON);

    assertThat(wakeUps).containsExactly(A);
  }

  /** Waiters that are woken at the same time would split the vote. */
  @Test
  void mostWaitersAreWokenAfterRandomDelay() {
    QuorumLockStore another = quorum.store(TTL, builder -> builder.random(new Random(1)));
    List<LockKeys> early = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      another.wakeUps(A, null).subscribe(early::add);
    }

    quorum.members.forEach(member -> member.wake(A));

    assertThat(early).hasSizeBetween(1, 30);
    quorum.advanceTime(SOON);
    assertThat(early).hasSize(100);
  }

  @Test
  void secondReleaseDuringDelayWakesWaiterAgain() {
    quorum.members.forEach(member -> member.wake(A));
    quorum.member(3).wake(A);
    assertThat(wakeUps).containsExactly(A);

    quorum.advanceTime(SOON);

    assertThat(wakeUps).containsExactly(A, A);
  }

  @Test
  void wakeUpErrorOfOneMemberDoesNotAffectOthers() {
    quorum.member(1).failWakeUps();
    quorum.member(2).wake(A);
    quorum.advanceTime(SOON);

    assertThat(wakeUps).containsExactly(A);
    assertThat(waiting.isDisposed()).isFalse();
  }

  /** Otherwise a waiter would keep waking itself. */
  @Test
  void rollbackOfFailedAttemptWakesNoWaiter() {
    quorum.member(1).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
    quorum.member(2).memory().acquire(new AcquireRequest(A, BOB, "", TTL, false)).block();
    quorum.acquire(store, ALICE);

    quorum.member(3).wake(A);
    quorum.advanceTime(SOON);
    assertThat(wakeUps).isEmpty();

    quorum.member(2).wake(A);
    quorum.advanceTime(SOON);
    assertThat(wakeUps).containsExactly(A);
  }

  @Test
  void departedWaitersLeaveNoStateBehind() {
    Disposable another = store.wakeUps(A, null).subscribe();
    assertThat(VirtualQuorum.activeEntries(store)).isEqualTo(1);
    another.dispose();
    assertThat(VirtualQuorum.activeEntries(store)).isEqualTo(1);
    waiting.dispose();

    assertThat(VirtualQuorum.activeEntries(store)).isZero();
    assertThat(quorum.members).allMatch(member -> member.subscribers() == 0);
  }
}
