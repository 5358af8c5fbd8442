// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.AllStoreContracts;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.QuorumMemberContract;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.test.scheduler.VirtualTimeScheduler;

class InMemoryLockStoreTest implements AllStoreContracts, QuorumMemberContract {

  private final InMemoryLockStore store = InMemoryLockStore.create();

  @Override
  public LockStore store() {
    return store;
  }

  @Test
  void expiryFollowsInjectedClock() {
    VirtualTimeScheduler clock = VirtualTimeScheduler.create();
    LockStore virtual = InMemoryLockStore.create(clock);
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();

    clock.advanceTimeBy(LONG.minusNanos(1));
    assertThat(virtual.remaining(A, ALICE).block()).isEqualTo(Duration.ofNanos(1));
    assertThat(virtual.acquire(new AcquireRequest(A, BOB, "", LONG, false)).block())
        .isEqualTo(new Busy(Optional.of(Duration.ofNanos(1))));

    clock.advanceTimeBy(Duration.ofNanos(1));
    assertThat(virtual.remaining(A, ALICE).block()).isZero();
    assertThat(virtual.acquire(new AcquireRequest(A, BOB, "", LONG, false)).block())
        .isInstanceOf(Granted.class);
  }

  @Test
  void fencingTokenIncreasesWhileClockIsStopped() {
    LockStore virtual = InMemoryLockStore.create(VirtualTimeScheduler.create());
    Granted first = (Granted) virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, true)).block();
    virtual.release(new ReleaseRequest(A, ALICE, Duration.ZERO)).block();
    Granted second = (Granted) virtual.acquire(new AcquireRequest(A, BOB, "", LONG, true)).block();
    assertThat(second.fencingToken().orElseThrow())
        .isGreaterThan(first.fencingToken().orElseThrow());
  }

  /** Keys that are never released must not accumulate. */
  @Test
  void expiredKeysAreDropped() {
    VirtualTimeScheduler clock = VirtualTimeScheduler.create();
    InMemoryLockStore virtual = InMemoryLockStore.create(clock);
    for (int i = 0; i < 1_000_000; i++) {
      virtual
          .acquire(
              new AcquireRequest(LockKeys.of("key" + i), ALICE, "", Duration.ofMillis(100), false))
          .block();
      clock.advanceTimeBy(Duration.ofMillis(1));
    }
    assertThat(virtual.size()).isLessThan(3_000);
  }

  @Test
  void releasedKeysAreDroppedImmediately() {
    store.acquire(new AcquireRequest(AB, ALICE, "", LONG, true)).block();
    store.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)).block();
    assertThat(store.size()).isZero();
  }

  @Test
  void storesAreIndependent() {
    store.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();
    LockStore other = InMemoryLockStore.create();
    assertThat(other.acquire(new AcquireRequest(A, BOB, "", LONG, false)).block())
        .isInstanceOf(Granted.class);
  }

  private final VirtualTimeScheduler clock = VirtualTimeScheduler.create();
  private final InMemoryLockStore virtual = InMemoryLockStore.create(clock);

  /** Subscribes to wake-ups for these key sets, and returns the list that records them. */
  private List<LockKeys> wakeUpsFor(LockKeys... waiting) {
    List<LockKeys> wakeUps = new ArrayList<>();
    for (LockKeys keys : waiting) {
      virtual.wakeUps(keys, null).subscribe(wakeUps::add);
    }
    assertThat(wakeUps).containsExactly(waiting); // the initial wake-up covers earlier changes
    wakeUps.clear();
    return wakeUps;
  }

  @Test
  void releaseWakesEveryKeySetContainingKey() {
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();
    List<LockKeys> wakeUps = wakeUpsFor(A, AB, B);

    virtual.release(new ReleaseRequest(A, BOB, Duration.ZERO)).block();
    virtual.extend(new ExtendRequest(A, ALICE, LONGER)).block();
    assertThat(wakeUps).isEmpty();
    virtual.release(new ReleaseRequest(A, ALICE, Duration.ZERO)).block();

    assertThat(wakeUps).containsExactly(A, AB);
  }

  @Test
  void multiKeyReleaseWakesOnce() {
    virtual.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)).block();
    List<LockKeys> wakeUps = wakeUpsFor(AB);

    virtual.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)).block();

    assertThat(wakeUps).containsExactly(AB);
  }

  @Test
  void forceReleaseWakesWaiter() {
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();
    List<LockKeys> wakeUps = wakeUpsFor(A);

    virtual.forceRelease(A.asList().get(0)).block();

    assertThat(wakeUps).containsExactly(A);
  }

  @Test
  void expiryOfExtendedKeyWakesWaiter() {
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();
    List<LockKeys> wakeUps = wakeUpsFor(A);
    clock.advanceTimeBy(LONG.dividedBy(2));
    virtual.extend(new ExtendRequest(A, ALICE, LONG)).block();

    clock.advanceTimeBy(LONG.minusMillis(1));
    assertThat(wakeUps).isEmpty();
    clock.advanceTimeBy(Duration.ofMillis(1));

    assertThat(wakeUps).containsExactly(A);
  }

  @Test
  void expiryOfKeyAcquiredAfterSubscriptionWakesWaiter() {
    List<LockKeys> wakeUps = wakeUpsFor(A);
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONGER, false)).block();
    virtual.release(new ReleaseRequest(A, ALICE, LONG)).block();

    clock.advanceTimeBy(LONG);

    assertThat(wakeUps).containsExactly(A);
  }

  @Test
  void transferWakesNoWaiter() {
    virtual.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)).block();
    List<LockKeys> wakeUps = wakeUpsFor(A, AB);

    virtual.transfer(ALICE, new AcquireRequest(AB, BOB, "", LONG, false)).block();

    assertThat(wakeUps).isEmpty();
  }

  @Test
  void movingEntryBackWakesWaiterThatItBlocked() {
    LockStore fair = virtual.in(new Mode(1, true));
    virtual.acquire(new AcquireRequest(B, CAROL, "", LONG, false)).block();
    fair.acquire(new AcquireRequest(AB, ALICE, "", LONG, false).withTurn(new Turn(LONGER, false)))
        .block();
    List<LockKeys> wakeUps = wakeUpsFor(A);

    fair.acquire(new AcquireRequest(A, BOB, "", LONG, false).withTurn(new Turn(LONG, false)))
        .block();
    assertThat(wakeUps).isEmpty();
    fair.acquire(
            new AcquireRequest(AB, ALICE, "", LONG, false).withTurn(new Turn(Duration.ZERO, false)))
        .block();

    assertThat(wakeUps).containsExactly(A);
  }

  @Test
  void releaseWakesOnlyPermitWaitersThatFit() {
    LockStore permits = virtual.in(new Mode(3, false));
    virtual.acquire(new AcquireRequest(A, CAROL, "", LONG, false)).block();
    List<Integer> woken = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      int number = i;
      String token = "%022d".formatted(i);
      virtual.wakeUps(A, token).subscribe(keys -> woken.add(number));
      permits
          .acquire(
              new AcquireRequest(A, token, "", LONG, false)
                  .withTurn(new Turn(LONG.minusSeconds(i), false)))
          .block();
    }
    woken.clear();

    virtual.release(new ReleaseRequest(A, CAROL, Duration.ZERO)).block();
    assertThat(woken).containsExactly(0, 1, 2);
    woken.clear();
    permits.leave(A, "%022d".formatted(1)).block();
    assertThat(woken).contains(3).doesNotContain(0, 2, 4, 5);
  }

  @Test
  void waiterCanAcquireFromWithinWakeUp() {
    virtual.acquire(new AcquireRequest(A, ALICE, "", LONG, false)).block();
    List<Grant> grants = new ArrayList<>();
    virtual
        .wakeUps(A, null)
        .flatMap(keys -> virtual.acquire(new AcquireRequest(keys, BOB, "", LONG, false)))
        .subscribe(grants::add);

    assertThat(virtual.release(new ReleaseRequest(A, ALICE, Duration.ZERO)).block()).isTrue();

    assertThat(grants).last().isInstanceOf(Granted.class);
  }

  @Test
  void cancelledWakeUpSubscriptionsLeaveNoState() {
    virtual.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)).block();
    Disposable one = virtual.wakeUps(AB, null).subscribe();
    Disposable other = virtual.wakeUps(A, null).subscribe();
    assertThat(virtual.awaitedKeys()).isEqualTo(2);
    one.dispose();
    assertThat(virtual.awaitedKeys()).isEqualTo(1);
    other.dispose();
    assertThat(virtual.awaitedKeys()).isZero();
  }

  @Test
  void releaseDoesNotWakeTailOfLongQueue() {
    LockStore fair = InMemoryLockStore.create(VirtualTimeScheduler.create()).in(new Mode(1, true));
    List<Integer> woken = new ArrayList<>();
    IntFunction<String> token = i -> "%022d".formatted(i);
    IntFunction<Grant> attempt =
        i ->
            fair.acquire(
                    new AcquireRequest(A, token.apply(i), "", LONG, false)
                        .withTurn(new Turn(LONG, true)))
                .block();
    for (int i = 0; i < 200; i++) {
      int waiter = i;
      fair.wakeUps(A, token.apply(i)).subscribe(keys -> woken.add(waiter));
      assertThat(attempt.apply(i) instanceof Grant.Granted).isEqualTo(i == 0);
    }

    for (int i = 1; i < 200; i++) {
      woken.clear();
      fair.release(new ReleaseRequest(A, token.apply(i - 1), Duration.ZERO)).block();
      assertThat(woken).contains(i).doesNotContain(i + 10);
      assertThat(attempt.apply(i)).isInstanceOf(Grant.Granted.class);
    }
  }
}
