// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static io.monolock.store.LockStoreContract.A;
import static io.monolock.store.LockStoreContract.AB;
import static io.monolock.store.LockStoreContract.ALICE;
import static io.monolock.store.LockStoreContract.ALICE_TOO;
import static io.monolock.store.LockStoreContract.B;
import static io.monolock.store.LockStoreContract.BOB;
import static io.monolock.store.LockStoreContract.LONG;
import static io.monolock.store.LockStoreContract.LONGER;
import static io.monolock.store.LockStoreContract.completed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.LockStoreContract.CompletedTransfer;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/**
 * The tests for a {@link LockStore} that serves waiters in FIFO order, in addition to {@link
 * PermitsContract}. A store's test class inherits them by implementing this interface.
 */
public interface TurnsContract {

  /** The owner token of a fourth holder. */
  String CAROL = "Carol_Carol_Carol_Caro";

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  private LockStore fair() {
    return store().in(new Mode(1, true));
  }

  private LockStore shared() {
    return store().in(new Mode(Mode.UNLIMITED, false));
  }

  private LockStore permits(int number) {
    return store().in(new Mode(number, false));
  }

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private static Grant attempt(LockStore store, LockKeys keys, String token) {
    return result(store.acquire(new AcquireRequest(keys, token, "", LONG, false)));
  }

  /**
   * Makes an attempt as a waiter that has waited for this many minutes. Arrivals are so far apart
   * that a delayed call cannot reorder them.
   */
  private static Grant attempt(LockStore store, LockKeys keys, String token, int waitedMinutes) {
    return result(
        store.acquire(
            new AcquireRequest(keys, token, "", LONG, false).withTurn(turn(waitedMinutes))));
  }

  private static Turn turn(int waitedMinutes) {
    return new Turn(Duration.ofMinutes(waitedMinutes), true);
  }

  private static boolean release(LockStore store, LockKeys keys, String token) {
    return result(store.release(new ReleaseRequest(keys, token, Duration.ZERO)));
  }

  private static void assertAhead(int ahead, Grant grant) {
    assertThat(grant).isInstanceOf(Busy.class);
    assertThat(((Busy) grant).ahead()).isEqualTo(ahead);
  }

  private static void assertGranted(Grant grant) {
    assertThat(grant).isInstanceOf(Granted.class);
  }

  private void leave(LockKeys keys, String token) {
    assertThat(fair().leave(keys, token).blockOptional(Duration.ofSeconds(20))).isEmpty();
  }

  // exclusive locks

  @Test
  default void oldestWaiterIsServedFirstRegardlessOfAttemptOrder() {
    attempt(fair(), A, ALICE);
    assertAhead(0, attempt(fair(), A, BOB, 10));
    assertAhead(0, attempt(fair(), A, CAROL, 20));
    assertAhead(1, attempt(fair(), A, BOB, 10));

    release(fair(), A, ALICE);
    assertAhead(1, attempt(fair(), A, BOB, 10));
    assertGranted(attempt(fair(), A, CAROL, 20));
    assertAhead(0, attempt(fair(), A, BOB, 10));
    release(fair(), A, CAROL);
    assertGranted(attempt(fair(), A, BOB, 10));
  }

  @Test
  default void newCallerDoesNotOvertakeWaiter() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 10);
    release(fair(), A, ALICE);

    assertAhead(1, attempt(fair(), A, CAROL));
    assertAhead(1, attempt(shared(), A, CAROL));
    assertAhead(1, attempt(permits(2), A, CAROL));
    assertGranted(attempt(fair(), A, BOB, 10));
  }

  @Test
  default void attemptWithoutTurnCreatesNoQueueEntry() {
    attempt(fair(), A, ALICE);
    assertAhead(0, attempt(fair(), A, BOB));
    release(fair(), A, ALICE);
    assertGranted(attempt(fair(), A, CAROL));
  }

  @Test
  default void defaultLockMayOvertakeFairWaiter() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 10);
    release(fair(), A, ALICE);
    assertGranted(attempt(store(), A, CAROL));
    assertAhead(0, attempt(fair(), A, BOB, 10));
  }

  @Test
  default void fairAndDefaultLocksAreInterchangeable() {
    attempt(fair(), A, ALICE);
    assertAhead(0, attempt(store(), A, BOB));
    assertThat(result(store().extend(new ExtendRequest(A, ALICE, LONGER)))).isTrue();
    assertThat(result(fair().extend(new ExtendRequest(A, ALICE, LONGER)))).isTrue();
    assertThat(result(fair().remaining(A, ALICE))).isGreaterThan(LONG);
    assertThat(attempt(fair(), A, ALICE))
        .isInstanceOfSatisfying(Granted.class, again -> assertThat(again.fresh()).isFalse());
    assertThat(release(store(), A, ALICE)).isTrue();
    assertThat(release(fair(), A, ALICE)).isFalse();
  }

  @Test
  default void holderReentersAheadOfWaiters() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 10);
    assertGranted(attempt(fair(), A, ALICE, 1));
  }

  @Test
  default void reentryRemovesQueueEntry() {
    attempt(fair(), AB, ALICE);
    attempt(fair(), AB, BOB, 10);
    release(fair(), AB, ALICE);
    assertGranted(
        attempt(store(), A, BOB)); // another caller with the same token, which may overtake
    assertGranted(attempt(fair(), AB, BOB, 10));
    release(fair(), AB, BOB);
    assertGranted(attempt(fair(), AB, CAROL));
  }

  @Test
  default void leaveRemovesQueueEntry() {
    attempt(fair(), AB, ALICE);
    attempt(fair(), AB, BOB, 10);
    release(fair(), AB, ALICE);
    assertAhead(1, attempt(fair(), A, CAROL));
    leave(AB, BOB);
    leave(AB, BOB);
    assertGranted(attempt(fair(), AB, CAROL));
  }

  @Test
  default void waiterRegainsPositionAfterLosingQueueEntry() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 30);
    leave(A, BOB);
    assertAhead(0, attempt(fair(), A, CAROL, 20));
    assertAhead(0, attempt(fair(), A, BOB, 30));
    assertAhead(1, attempt(fair(), A, CAROL, 20));
  }

  @Test
  default void waitersThatLostSomeQueueEntriesDoNotDeadlock() {
    attempt(fair(), AB, ALICE);
    long start = System.nanoTime();
    attemptSince(start, BOB, 10_000);
    attemptSince(start, CAROL, 9_900);
    leave(A, BOB);
    leave(A, CAROL);
    attemptSince(start, BOB, 9_800); // from here on, its commands are delayed
    attemptSince(start, CAROL, 9_900);
    release(fair(), AB, ALICE);

    await()
        .untilAsserted(
            () ->
                assertThat(
                        List.of(attemptSince(start, BOB, 9_800), attemptSince(start, CAROL, 9_900)))
                    .hasAtLeastOneElementOfType(Granted.class));
  }

  /** Makes an attempt on both keys as a waiter that arrived this long before the start. */
  private Grant attemptSince(long startNanos, String token, int earlierMillis) {
    Duration waited = Duration.ofMillis(earlierMillis).plusNanos(System.nanoTime() - startNanos);
    return result(
        fair()
            .acquire(
                new AcquireRequest(AB, token, "", LONG, false).withTurn(new Turn(waited, true))));
  }

  @Test
  default void overlappingKeySetsAreServedInFifoOrder() {
    attempt(fair(), B, ALICE);
    assertAhead(0, attempt(fair(), AB, BOB, 20));
    assertAhead(1, attempt(fair(), A, CAROL, 10));
    release(fair(), B, ALICE);
    assertAhead(1, attempt(fair(), A, CAROL, 10));
    assertGranted(attempt(fair(), AB, BOB, 20));
    release(fair(), AB, BOB);
    assertGranted(attempt(fair(), A, CAROL, 10));
  }

  @Test
  default void fencingTokenIncreasesWithEachFairHolder() {
    long first = acquireFenced(ALICE);
    assertThat(acquireFenced(ALICE)).isEqualTo(first);
    release(fair(), A, ALICE);
    long second = acquireFenced(BOB);
    assertThat(second).isGreaterThan(first);
    CompletedTransfer transfer =
        completed(
            fair().transfer(BOB, new AcquireRequest(A, CAROL, "", LONG, true).withTurn(turn(1))));
    assertThat(((Granted) transfer.grant()).fencingToken().orElseThrow()).isGreaterThan(second);
  }

  private long acquireFenced(String token) {
    Grant grant =
        result(fair().acquire(new AcquireRequest(A, token, "", LONG, true).withTurn(turn(1))));
    return ((Granted) grant).fencingToken().orElseThrow();
  }

  // readers and permits

  @Test
  default void waitingWriterBlocksNewReaders() {
    attempt(shared(), A, ALICE);
    assertThat(attempt(fair(), A, BOB, 10))
        .isInstanceOfSatisfying(Busy.class, busy -> assertThat(busy.shared()).isTrue());

    assertAhead(1, attempt(shared(), A, CAROL));
    assertAhead(1, attempt(shared(), A, CAROL, 5));
    assertGranted(attempt(shared(), A, ALICE));
    assertThat(result(shared().extend(new ExtendRequest(A, ALICE, LONGER)))).isTrue();

    release(shared(), A, ALICE);
    assertAhead(1, attempt(shared(), A, CAROL, 5));
    assertGranted(attempt(fair(), A, BOB, 10));
    release(fair(), A, BOB);
    assertGranted(attempt(shared(), A, CAROL, 5));
  }

  @Test
  default void readersAheadOfNextWriterAreGrantedTogether() {
    attempt(fair(), A, ALICE);
    attempt(shared(), A, BOB, 30);
    attempt(fair(), A, CAROL, 20);
    assertAhead(0, attempt(shared(), A, ALICE_TOO, 25));
    release(fair(), A, ALICE);

    assertAhead(2, attempt(fair(), A, CAROL, 20));
    assertGranted(attempt(shared(), A, ALICE_TOO, 25));
    assertGranted(attempt(shared(), A, BOB, 30));
    assertAhead(0, attempt(fair(), A, CAROL, 20));
  }

  @Test
  default void permitsAreGrantedInFifoOrder() {
    attempt(permits(1 + 1), A, ALICE);
    attempt(permits(2), A, ALICE_TOO);
    attempt(permits(2), A, BOB, 10);
    assertAhead(0, attempt(permits(2), A, CAROL, 20));
    release(permits(2), A, ALICE);
    assertAhead(1, attempt(permits(2), A, BOB, 10));
    assertGranted(attempt(shared(), A, "Dora_Dora_Dora_Dora_Do"));
    release(shared(), A, "Dora_Dora_Dora_Dora_Do");
    assertGranted(attempt(permits(2), A, CAROL, 20));
  }

  @Test
  default void permitWaiterIsAdmittedWhenItsRankFitsFreePermits() {
    attempt(fair(), A, ALICE);
    for (int i = 0; i < 40; i++) {
      attempt(permits(30), A, numberedToken(i), 100 - i);
    }
    release(fair(), A, ALICE);

    assertThat(attempt(permits(30), A, numberedToken(30), 70)).isInstanceOf(Busy.class);
    assertGranted(attempt(permits(30), A, numberedToken(29), 71));
    assertThat(attempt(permits(30), A, numberedToken(30), 70)).isInstanceOf(Busy.class);
    leave(A, numberedToken(3));
    assertGranted(attempt(permits(30), A, numberedToken(30), 70));
    assertThat(attempt(permits(30), A, BOB)).isInstanceOf(Busy.class);
    assertGranted(attempt(permits(41), A, BOB));
  }

  @Test
  default void delayedWaiterInLongQueueIsNotAheadOfItself() {
    attempt(fair(), A, ALICE);
    for (int i = 0; i <= 30; i++) {
      attempt(permits(30), A, numberedToken(i), 100 - 2 * i);
    }
    release(fair(), A, ALICE);

    // Both report an arrival that is a minute later than their entry's, and keep their rank.
    assertAhead(30, attempt(permits(30), A, numberedToken(30), 39));
    assertGranted(attempt(permits(30), A, numberedToken(29), 41));
  }

  private static String numberedToken(int number) {
    return String.format(Locale.ROOT, "%022d", number);
  }

  @Test
  default void waiterWithSmallerLimitIsNotOvertakenIndefinitely() {
    attempt(permits(4), A, ALICE);
    attempt(permits(4), A, ALICE_TOO);
    assertAhead(0, attempt(permits(2), A, BOB, 10));

    assertAhead(1, attempt(permits(4), A, CAROL, 5));
    release(permits(4), A, ALICE);
    assertAhead(1, attempt(permits(4), A, CAROL, 5));
    assertGranted(attempt(permits(2), A, BOB, 10));
    assertGranted(attempt(permits(4), A, CAROL, 5));
  }

  @Test
  default void entryIsCheckedAtOldPositionBeforeItMovesBack() {
    Turn successor = new Turn(Duration.ofSeconds(1), false);
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 30);
    attempt(fair(), A, CAROL, 20);
    attempt(fair(), A, ALICE_TOO, 10);

    assertAhead(
        2, result(fair().acquire(new AcquireRequest(A, BOB, "", LONG, false).withTurn(successor))));
    release(fair(), A, ALICE);
    assertGranted(
        result(fair().acquire(new AcquireRequest(A, CAROL, "", LONG, false).withTurn(successor))));
  }

  @Test
  default void grantWithoutTurnKeepsQueueEntryOfItsToken() {
    attempt(fair(), B, ALICE);
    assertAhead(0, attempt(fair(), AB, BOB, 10));

    assertGranted(attempt(shared(), A, BOB));

    assertAhead(1, attempt(shared(), A, CAROL));
  }

  @Test
  default void misuseLeavesNoQueueEntry() {
    attempt(shared(), B, ALICE);
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> attempt(fair(), AB, ALICE, 10))
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    assertGranted(attempt(fair(), A, BOB));
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> attempt(shared(), AB, BOB, 10))
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    release(shared(), B, ALICE);
    assertGranted(attempt(fair(), B, CAROL));
  }

  // transfers

  @Test
  default void transferToOldestWaiterIsGranted() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 10);
    CompletedTransfer transfer =
        completed(
            fair()
                .transfer(ALICE, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(20))));
    assertThat(transfer.released()).isTrue();
    assertGranted(transfer.grant());
    assertThat(result(fair().remaining(A, CAROL))).isPositive();
  }

  @Test
  default void transferToYoungerWaiterReleasesKeysAndQueuesWaiter() {
    attempt(fair(), A, ALICE);
    attempt(fair(), A, BOB, 20);
    CompletedTransfer transfer =
        completed(
            fair()
                .transfer(ALICE, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(10))));
    assertThat(transfer.released()).isTrue();
    assertAhead(1, transfer.grant());
    assertThat(result(fair().remaining(A, CAROL))).isZero();

    assertAhead(2, attempt(fair(), A, ALICE, 1));
    assertGranted(attempt(fair(), A, BOB, 20));
  }

  @Test
  default void transferOfLostKeysActsAsAttempt() {
    attempt(fair(), A, ALICE);
    CompletedTransfer transfer =
        completed(
            fair().transfer(BOB, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(10))));
    assertThat(transfer.released()).isFalse();
    assertAhead(0, transfer.grant());
    assertAhead(1, attempt(fair(), A, BOB, 5));
  }

  @Test
  default void permitTransferRespectsFifoOrder() {
    attempt(permits(2), A, ALICE);
    attempt(permits(2), A, ALICE_TOO);
    attempt(permits(2), A, BOB, 20);
    CompletedTransfer late =
        completed(
            permits(2)
                .transfer(ALICE, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(10))));
    assertThat(late.released()).isTrue();
    assertAhead(1, late.grant());
    assertGranted(attempt(permits(2), A, BOB, 20));

    CompletedTransfer first =
        completed(
            permits(2)
                .transfer(BOB, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(10))));
    assertThat(first.released()).isTrue();
    assertGranted(first.grant());
  }

  @Test
  default void transferBetweenReadersRespectsFifoOrder() {
    attempt(shared(), A, ALICE);
    assertAhead(0, attempt(fair(), A, BOB, 10));
    CompletedTransfer late =
        completed(
            shared()
                .transfer(ALICE, new AcquireRequest(A, CAROL, "", LONG, false).withTurn(turn(5))));
    assertAhead(1, late.grant());
    leave(A, CAROL);

    CompletedTransfer first =
        completed(
            shared()
                .transfer(
                    ALICE, new AcquireRequest(A, ALICE_TOO, "", LONG, false).withTurn(turn(20))));
    assertGranted(first.grant());
  }

  @Test
  default void transferToPermitHolderIsGrantedAndLeavesNoQueueEntry() {
    attempt(permits(2), A, ALICE);
    attempt(permits(2), A, BOB);
    assertAhead(0, attempt(permits(2), A, CAROL, 20));

    CompletedTransfer transfer =
        completed(
            permits(2)
                .transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false).withTurn(turn(10))));

    assertThat(transfer.released()).isTrue();
    assertThat(transfer.grant())
        .isInstanceOfSatisfying(Granted.class, again -> assertThat(again.fresh()).isFalse());
    assertGranted(attempt(permits(2), A, CAROL, 20));
    assertThat(release(permits(2), A, BOB)).isTrue();
    assertGranted(attempt(permits(2), A, ALICE_TOO));
  }

  @Test
  default void transferToPermitHolderIsGrantedAboveLimit() {
    List.of(ALICE, ALICE_TOO, BOB, CAROL).forEach(token -> attempt(permits(4), A, token));

    assertGranted(
        completed(
                permits(2)
                    .transfer(
                        ALICE, new AcquireRequest(A, BOB, "", LONG, false).withTurn(turn(10))))
            .grant());

    assertGranted(attempt(permits(4), A, ALICE));
  }

  // crashed waiters

  @Test
  @Tag("thorough")
  default void crashedWaiterIsSkippedAfterItsQueueEntryExpires() {
    attempt(fair(), A, ALICE);
    long since = System.nanoTime();
    attempt(fair(), A, BOB, 10);
    release(fair(), A, ALICE);
    await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> attempt(fair(), A, CAROL, 1) instanceof Granted);
    assertThat(Duration.ofNanos(System.nanoTime() - since)).isGreaterThan(Duration.ofMillis(2_800));
  }
}
