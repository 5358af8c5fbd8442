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
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/**
 * What a {@link LockStore} has to do that serves waiters in the order of arrival, beside {@link
 * PermitsContract}. The test class of a store gets all tests by implementing this interface.
 */
public interface TurnsContract {

  /** A fourth token. */
  String CAROL = "Carol_Carol_Carol_Caro";

  /**
   * The store under test.
   *
   * @return the same store throughout a test; empty at its beginning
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

  private static Grant ask(LockStore store, LockKeys keys, String token) {
    return result(store.acquire(keys, token, "", LONG, false));
  }

  /** The attempt of a waiter. */
  private static Grant ask(LockStore store, LockKeys keys, String token, int seconds) {
    return result(store.acquire(keys, token, "", LONG, false, turn(seconds)));
  }

  private static Turn turn(int seconds) {
    return new Turn(Duration.ofSeconds(seconds), true);
  }

  private static boolean release(LockStore store, LockKeys keys, String token) {
    return result(store.release(keys, token, Duration.ZERO));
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
  default void theOldestWaiterIsServedFirstWhoeverAsksFirst() {
    ask(fair(), A, ALICE);
    assertAhead(0, ask(fair(), A, BOB, 10));
    assertAhead(0, ask(fair(), A, CAROL, 20));
    assertAhead(1, ask(fair(), A, BOB, 10));

    release(fair(), A, ALICE);
    assertAhead(1, ask(fair(), A, BOB, 10));
    assertGranted(ask(fair(), A, CAROL, 20));
    assertAhead(0, ask(fair(), A, BOB, 10));
    release(fair(), A, CAROL);
    assertGranted(ask(fair(), A, BOB, 10));
  }

  @Test
  default void aNewcomerDoesNotOvertake() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 10);
    release(fair(), A, ALICE);

    assertAhead(1, ask(fair(), A, CAROL));
    assertAhead(1, ask(shared(), A, CAROL));
    assertAhead(1, ask(permits(2), A, CAROL));
    assertGranted(ask(fair(), A, BOB, 10));
  }

  @Test
  default void aNewcomerTakesNoPlace() {
    ask(fair(), A, ALICE);
    assertAhead(0, ask(fair(), A, BOB));
    release(fair(), A, ALICE);
    assertGranted(ask(fair(), A, CAROL));
  }

  @Test
  default void aLockThatIsNotFairMayOvertake() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 10);
    release(fair(), A, ALICE);
    assertGranted(ask(store(), A, CAROL));
    assertAhead(0, ask(fair(), A, BOB, 10));
  }

  @Test
  default void aFairLockAndAnyOtherExclusiveOneAreOne() {
    ask(fair(), A, ALICE);
    assertAhead(0, ask(store(), A, BOB));
    assertThat(result(store().extend(A, ALICE, LONGER))).isTrue();
    assertThat(result(fair().extend(A, ALICE, LONGER))).isTrue();
    assertThat(result(fair().remaining(A, ALICE))).isGreaterThan(LONG);
    assertThat(ask(fair(), A, ALICE))
        .isInstanceOfSatisfying(Granted.class, again -> assertThat(again.fresh()).isFalse());
    assertThat(release(store(), A, ALICE)).isTrue();
    assertThat(release(fair(), A, ALICE)).isFalse();
  }

  @Test
  default void aHolderReentersAheadOfAll() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 10);
    assertGranted(ask(fair(), A, ALICE, 1));
  }

  @Test
  default void aWaiterThatReentersBlocksTheOthersNoMore() {
    ask(fair(), AB, ALICE);
    ask(fair(), AB, BOB, 10);
    release(fair(), AB, ALICE);
    assertGranted(ask(store(), A, BOB)); // another caller with its token, which may overtake
    assertGranted(ask(fair(), AB, BOB, 10));
    release(fair(), AB, BOB);
    assertGranted(ask(fair(), AB, CAROL));
  }

  @Test
  default void aWaiterThatLeavesBlocksTheOthersNoMore() {
    ask(fair(), AB, ALICE);
    ask(fair(), AB, BOB, 10);
    release(fair(), AB, ALICE);
    assertAhead(1, ask(fair(), A, CAROL));
    leave(AB, BOB);
    leave(AB, BOB);
    assertGranted(ask(fair(), AB, CAROL));
  }

  @Test
  default void aWaiterThatLostItsPlaceGetsItBack() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 30);
    leave(A, BOB);
    assertAhead(0, ask(fair(), A, CAROL, 20));
    assertAhead(0, ask(fair(), A, BOB, 30));
    assertAhead(1, ask(fair(), A, CAROL, 20));
  }

  @Test
  default void waitersThatLostSomeOfTheirPlacesDoNotWaitForEachOther() {
    ask(fair(), AB, ALICE);
    ask(fair(), AB, BOB, 10);
    askAfter(AB, CAROL, 9_900);
    leave(A, BOB);
    leave(A, CAROL);
    askAfter(AB, BOB, 9_800); // the command was held up
    askAfter(AB, CAROL, 9_900);
    release(fair(), AB, ALICE);

    assertThat(List.of(askAfter(AB, BOB, 9_900), askAfter(AB, CAROL, 9_900)))
        .hasAtLeastOneElementOfType(Granted.class);
  }

  private Grant askAfter(LockKeys keys, String token, int millis) {
    Turn turn = new Turn(Duration.ofMillis(millis), true);
    return result(fair().acquire(keys, token, "", LONG, false, turn));
  }

  @Test
  default void setsThatOverlapStandBehindEachOther() {
    ask(fair(), B, ALICE);
    assertAhead(0, ask(fair(), AB, BOB, 20));
    assertAhead(1, ask(fair(), A, CAROL, 10));
    release(fair(), B, ALICE);
    assertAhead(1, ask(fair(), A, CAROL, 10));
    assertGranted(ask(fair(), AB, BOB, 20));
    release(fair(), AB, BOB);
    assertGranted(ask(fair(), A, CAROL, 10));
  }

  @Test
  default void fencingNumbersRiseInTheOrderOfArrival() {
    long first = fenced(ALICE);
    assertThat(fenced(ALICE)).isEqualTo(first);
    release(fair(), A, ALICE);
    long second = fenced(BOB);
    assertThat(second).isGreaterThan(first);
    Transfer transfer = result(fair().transfer(A, BOB, CAROL, "", LONG, true, turn(1)));
    assertThat(((Granted) transfer.grant()).fencingToken().orElseThrow()).isGreaterThan(second);
  }

  private long fenced(String token) {
    Grant grant = result(fair().acquire(A, token, "", LONG, true, turn(1)));
    return ((Granted) grant).fencingToken().orElseThrow();
  }

  // those that share

  @Test
  default void aWriterThatWaitsClosesTheDoor() {
    ask(shared(), A, ALICE);
    assertThat(ask(fair(), A, BOB, 10))
        .isInstanceOfSatisfying(Busy.class, busy -> assertThat(busy.shared()).isTrue());

    assertAhead(1, ask(shared(), A, CAROL));
    assertAhead(1, ask(shared(), A, CAROL, 5));
    assertGranted(ask(shared(), A, ALICE));
    assertThat(result(shared().extend(A, ALICE, LONGER))).isTrue();

    release(shared(), A, ALICE);
    assertAhead(1, ask(shared(), A, CAROL, 5));
    assertGranted(ask(fair(), A, BOB, 10));
    release(fair(), A, BOB);
    assertGranted(ask(shared(), A, CAROL, 5));
  }

  @Test
  default void readersThatCameBeforeTheNextWriterEnterTogether() {
    ask(fair(), A, ALICE);
    ask(shared(), A, BOB, 30);
    ask(fair(), A, CAROL, 20);
    assertAhead(0, ask(shared(), A, ALICE_TOO, 25));
    release(fair(), A, ALICE);

    assertAhead(2, ask(fair(), A, CAROL, 20));
    assertGranted(ask(shared(), A, ALICE_TOO, 25));
    assertGranted(ask(shared(), A, BOB, 30));
    assertAhead(0, ask(fair(), A, CAROL, 20));
  }

  @Test
  default void permitsAreGrantedInTheOrderOfArrival() {
    ask(permits(1 + 1), A, ALICE);
    ask(permits(2), A, ALICE_TOO);
    ask(permits(2), A, BOB, 10);
    assertAhead(0, ask(permits(2), A, CAROL, 20));
    release(permits(2), A, ALICE);
    assertAhead(1, ask(permits(2), A, BOB, 10));
    assertGranted(ask(shared(), A, "Dora_Dora_Dora_Dora_Do"));
    release(shared(), A, "Dora_Dora_Dora_Dora_Do");
    assertGranted(ask(permits(2), A, CAROL, 20));
  }

  @Test
  default void permitWaiterIsAdmittedWhenItsRankFitsTheFreePermits() {
    ask(fair(), A, ALICE);
    for (int i = 0; i < 40; i++) {
      ask(permits(30), A, numbered(i), 100 - i);
    }
    release(fair(), A, ALICE);

    assertThat(ask(permits(30), A, numbered(30), 70)).isInstanceOf(Busy.class);
    assertGranted(ask(permits(30), A, numbered(29), 71));
    assertThat(ask(permits(30), A, numbered(30), 70)).isInstanceOf(Busy.class);
    leave(A, numbered(3));
    assertGranted(ask(permits(30), A, numbered(30), 70));
    assertThat(ask(permits(30), A, BOB)).isInstanceOf(Busy.class);
    assertGranted(ask(permits(41), A, BOB));
  }

  private static String numbered(int number) {
    return "%022d".formatted(number);
  }

  @Test
  default void waiterWithASmallerLimitIsNotOvertakenIndefinitely() {
    ask(permits(4), A, ALICE);
    ask(permits(4), A, ALICE_TOO);
    assertAhead(0, ask(permits(2), A, BOB, 10));

    assertAhead(1, ask(permits(4), A, CAROL, 5));
    release(permits(4), A, ALICE);
    assertAhead(1, ask(permits(4), A, CAROL, 5));
    assertGranted(ask(permits(2), A, BOB, 10));
    assertGranted(ask(permits(4), A, CAROL, 5));
  }

  @Test
  default void entryIsCheckedAtItsOldPositionBeforeItMovesBack() {
    Turn successor = new Turn(Duration.ofSeconds(1), false);
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 30);
    ask(fair(), A, CAROL, 20);
    ask(fair(), A, ALICE_TOO, 10);

    assertAhead(2, result(fair().acquire(A, BOB, "", LONG, false, successor)));
    release(fair(), A, ALICE);
    assertGranted(result(fair().acquire(A, CAROL, "", LONG, false, successor)));
  }

  @Test
  default void grantWithoutATurnLeavesTheEntryOfItsTokenAlone() {
    ask(fair(), B, ALICE);
    assertAhead(0, ask(fair(), AB, BOB, 10));

    assertGranted(ask(shared(), A, BOB));

    assertAhead(1, ask(shared(), A, CAROL));
  }

  @Test
  default void misuseLeavesNoPlace() {
    ask(shared(), B, ALICE);
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> ask(fair(), AB, ALICE, 10))
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    assertGranted(ask(fair(), A, BOB));
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> ask(shared(), AB, BOB, 10))
        .satisfies(failure -> assertThat(failure.reason()).isEqualTo(Reason.MISUSE));
    release(shared(), B, ALICE);
    assertGranted(ask(fair(), B, CAROL));
  }

  // passing on

  @Test
  default void aTransferIsForTheWaiterThatCameFirst() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 10);
    Transfer transfer = result(fair().transfer(A, ALICE, CAROL, "", LONG, false, turn(20)));
    assertThat(transfer.released()).isTrue();
    assertGranted(transfer.grant());
    assertThat(result(fair().remaining(A, CAROL))).isPositive();
  }

  @Test
  default void aTransferToALaterWaiterFreesTheKeysAndGivesItAPlace() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 20);
    Transfer transfer = result(fair().transfer(A, ALICE, CAROL, "", LONG, false, turn(10)));
    assertThat(transfer.released()).isTrue();
    assertAhead(1, transfer.grant());
    assertThat(result(fair().remaining(A, CAROL))).isZero();

    assertAhead(2, ask(fair(), A, ALICE, 1));
    assertGranted(ask(fair(), A, BOB, 20));
  }

  @Test
  default void aTransferOfKeysThatWereLostIsAnAttempt() {
    ask(fair(), A, ALICE);
    Transfer transfer = result(fair().transfer(A, BOB, CAROL, "", LONG, false, turn(10)));
    assertThat(transfer.released()).isFalse();
    assertAhead(0, transfer.grant());
    assertAhead(1, ask(fair(), A, BOB, 5));
  }

  @Test
  default void aPermitIsHandedOnInTheOrderOfArrival() {
    ask(permits(2), A, ALICE);
    ask(permits(2), A, ALICE_TOO);
    ask(permits(2), A, BOB, 20);
    Transfer late = result(permits(2).transfer(A, ALICE, CAROL, "", LONG, false, turn(10)));
    assertThat(late.released()).isTrue();
    assertAhead(1, late.grant());
    assertGranted(ask(permits(2), A, BOB, 20));

    Transfer first = result(permits(2).transfer(A, BOB, CAROL, "", LONG, false, turn(10)));
    assertThat(first.released()).isTrue();
    assertGranted(first.grant());
  }

  @Test
  default void whatSharersHandOnGoesByTheTimeThatTheNextOneHasWaited() {
    ask(shared(), A, ALICE);
    assertAhead(0, ask(fair(), A, BOB, 10));
    Transfer late = result(shared().transfer(A, ALICE, CAROL, "", LONG, false, turn(5)));
    assertAhead(1, late.grant());
    leave(A, CAROL);

    Transfer first = result(shared().transfer(A, ALICE, ALICE_TOO, "", LONG, false, turn(20)));
    assertGranted(first.grant());
  }

  @Test
  default void transferToAPermitHolderIsGrantedAndLeavesNoQueueEntry() {
    ask(permits(2), A, ALICE);
    ask(permits(2), A, BOB);
    assertAhead(0, ask(permits(2), A, CAROL, 20));

    Transfer transfer = result(permits(2).transfer(A, ALICE, BOB, "", LONG, false, turn(10)));

    assertThat(transfer.released()).isTrue();
    assertThat(transfer.grant())
        .isInstanceOfSatisfying(Granted.class, again -> assertThat(again.fresh()).isFalse());
    assertGranted(ask(permits(2), A, CAROL, 20));
    assertThat(release(permits(2), A, BOB)).isTrue();
    assertGranted(ask(permits(2), A, ALICE_TOO));
  }

  @Test
  default void transferToAPermitHolderIsGrantedAboveTheLimit() {
    List.of(ALICE, ALICE_TOO, BOB, CAROL).forEach(token -> ask(permits(4), A, token));

    assertGranted(result(permits(2).transfer(A, ALICE, BOB, "", LONG, false, turn(10))).grant());

    assertGranted(ask(permits(4), A, ALICE));
  }

  // waiters that have died

  @Test
  @Tag("thorough")
  default void aWaiterThatHasDiedIsPassedOverAfterItsPlaceHasEnded() {
    ask(fair(), A, ALICE);
    ask(fair(), A, BOB, 10);
    long since = System.nanoTime();
    release(fair(), A, ALICE);
    await().atMost(Duration.ofSeconds(20)).until(() -> ask(fair(), A, CAROL, 1) instanceof Granted);
    assertThat(Duration.ofNanos(System.nanoTime() - since)).isGreaterThan(Duration.ofMillis(2_800));
  }
}
