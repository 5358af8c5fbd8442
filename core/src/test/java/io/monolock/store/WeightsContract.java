// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static io.monolock.store.LockStoreContract.A;
import static io.monolock.store.LockStoreContract.AB;
import static io.monolock.store.LockStoreContract.ALICE;
import static io.monolock.store.LockStoreContract.B;
import static io.monolock.store.LockStoreContract.BOB;
import static io.monolock.store.LockStoreContract.LONG;
import static io.monolock.store.LockStoreContract.LONGER;
import static io.monolock.store.LockStoreContract.completed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.monolock.store.LockStoreContract.CompletedTransfer;
import java.time.Duration;
import java.util.Locale;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/**
 * The tests for a {@link LockStore} with {@linkplain LockStore#weighted weights}, in addition to
 * {@link TurnsContract}. A store's test class inherits them by implementing this interface.
 */
public interface WeightsContract {

  /**
   * Returns the store under test.
   *
   * @return the same store throughout a test, which is empty when the test starts
   */
  LockStore store();

  private LockStore weightedView(int weight, int limit) {
    LockStore permits = store().in(new Mode(limit, false));
    return weight == 1 ? permits : permits.weighted(weight);
  }

  private static <T> T result(Mono<T> call) {
    return call.single().block(Duration.ofSeconds(20));
  }

  private static String token(int number) {
    return String.format(Locale.ROOT, "%022d", number);
  }

  private boolean tryAcquire(String token, int weight, Duration ttl) {
    return result(
            weightedView(weight, 10)
                .acquire(new AcquireRequest(A, token, "w" + weight, ttl, false)))
        instanceof Grant.Granted;
  }

  private boolean tryAcquireAsWaiter(String token, int weight, int limit, int waitedMinutes) {
    Turn turn = new Turn(Duration.ofMinutes(waitedMinutes), true);
    return result(
            weightedView(weight, limit)
                .acquire(new AcquireRequest(A, token, "", LONG, false).withTurn(turn)))
        instanceof Grant.Granted;
  }

  private boolean release(String token) {
    return result(weightedView(1, 10).release(new ReleaseRequest(A, token, Duration.ZERO)));
  }

  /** Returns the largest weight that a new caller would be granted. */
  private int freePermits(LockKeys keys) {
    for (int weight = 10; weight > 0; weight--) {
      if (result(
              weightedView(weight, 10)
                  .acquire(new AcquireRequest(keys, token(99), "", LONG, false)))
          instanceof Grant.Granted) {
        result(weightedView(1, 10).release(new ReleaseRequest(keys, token(99), Duration.ZERO)));
        return weight;
      }
    }
    return 0;
  }

  @Test
  default void weightIsAcquiredAndReleasedAtomically() {
    assertThat(tryAcquire(ALICE, 3, LONG)).isTrue();
    assertThat(tryAcquire(BOB, 6, LONGER)).isTrue();
    assertThat(tryAcquire(token(1), 2, LONG)).isFalse();
    assertThat(freePermits(A)).isEqualTo(1);

    assertThat(release(BOB)).isTrue();
    assertThat(freePermits(A)).isEqualTo(7);
    assertThat(release(ALICE)).isTrue();
    assertThat(result(store().acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOf(Grant.Granted.class);
  }

  @Test
  default void weightIsAcquiredOnAllKeysOrNone() {
    tryAcquire(ALICE, 8, LONG);

    assertThat(result(weightedView(3, 10).acquire(new AcquireRequest(AB, BOB, "", LONG, false))))
        .isInstanceOf(Grant.Busy.class);
    assertThat(freePermits(B)).isEqualTo(10);
    assertThat(result(weightedView(2, 10).acquire(new AcquireRequest(AB, BOB, "", LONG, false))))
        .isInstanceOf(Grant.Granted.class);
    assertThat(freePermits(B)).isEqualTo(8);
  }

  @Test
  default void weightedHolderIsListedOnce() {
    tryAcquire(ALICE, 5, LONGER);
    tryAcquire(BOB, 4, LONG);
    tryAcquire(token(1), 1, LONG.dividedBy(2));
    String key = A.asList().get(0);

    assertThat(result(store().holders(key).collectList()))
        .extracting(holder -> holder.metadata().orElseThrow())
        .containsExactly("w5", "w4", "w1");
    assertThat(result(store().inspect(key)).metadata()).contains("w5");
  }

  /** The remaining time of a refusal is the time until the first permit in use expires. */
  @ParameterizedTest
  @ValueSource(strings = {"extend", "reenter", "reenter as a reader", "keep"})
  default void everyViewExtendsWholeWeight(String operation) {
    tryAcquire(ALICE, 10, LONG);
    LockStore view = weightedView(1, operation.endsWith("reader") ? Mode.UNLIMITED : 10);

    switch (operation) {
      case "extend" -> result(view.extend(new ExtendRequest(A, ALICE, LONGER)));
      case "keep" -> result(view.release(new ReleaseRequest(A, ALICE, LONGER)));
      default -> result(view.acquire(new AcquireRequest(A, ALICE, "", LONGER, false)));
    }

    assertThat(result(weightedView(1, 10).acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOfSatisfying(
            Grant.Busy.class,
            busy -> assertThat(busy.remaining().orElseThrow()).isGreaterThan(LONG));
  }

  @Test
  default void reentryKeepsWeightAndCannotRaiseIt() {
    tryAcquire(ALICE, 4, LONG);

    assertThat(tryAcquire(ALICE, 4, LONG)).isTrue();
    assertThat(tryAcquire(ALICE, 2, LONG)).isTrue();
    assertThatExceptionOfType(StoreFailure.class)
        .isThrownBy(() -> tryAcquire(ALICE, 5, LONG))
        .matches(failure -> failure.reason() == StoreProblem.Reason.MISUSE);
    assertThat(freePermits(A)).isEqualTo(6);
  }

  @Test
  default void transferExchangesOneWeightForAnother() {
    tryAcquire(ALICE, 5, LONG);
    tryAcquire(token(1), 3, LONG);

    assertThat(
            completed(
                    weightedView(7, 10)
                        .transfer(ALICE, new AcquireRequest(A, BOB, "", LONG, false)))
                .grant())
        .isInstanceOf(Grant.Granted.class);
    assertThat(freePermits(A)).isZero();
    CompletedTransfer tooHeavy =
        completed(weightedView(8, 10).transfer(BOB, new AcquireRequest(A, ALICE, "", LONG, false)));
    assertThat(tooHeavy.released()).isTrue();
    assertThat(tooHeavy.grant()).isInstanceOf(Grant.Busy.class);
    assertThat(freePermits(A)).isEqualTo(7);
  }

  @Test
  default void lightCallersLeaveRoomForEarlierHeavyWaiter() {
    tryAcquire(ALICE, 4, LONG);
    assertThat(tryAcquireAsWaiter(BOB, 8, 10, 20)).isFalse();

    assertThat(tryAcquire(token(1), 1, LONG)).isFalse();
    assertThat(tryAcquireAsWaiter(token(2), 1, 10, 10)).isFalse();
    release(ALICE);
    assertThat(tryAcquireAsWaiter(token(3), 2, 10, 5)).isFalse();
    assertThat(tryAcquireAsWaiter(token(2), 1, 10, 10)).isTrue();
    assertThat(tryAcquireAsWaiter(BOB, 8, 10, 20)).isTrue();
  }

  @Test
  default void heavyWaiterFarBackInLongQueueKeepsItsPosition() {
    result(weightedView(100, 100).acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    for (int i = 0; i < 20; i++) {
      tryAcquireAsWaiter(token(i), 1, 100, 60 - i);
    }
    tryAcquireAsWaiter(BOB, 80, 100, 30);
    release(ALICE);

    assertThat(tryAcquireAsWaiter(token(50), 1, 100, 10)).isFalse();
    for (int i = 0; i < 20; i++) {
      assertThat(tryAcquireAsWaiter(token(i), 1, 100, 60 - i)).isTrue();
    }
    assertThat(tryAcquireAsWaiter(token(50), 1, 100, 10)).isFalse();
    assertThat(tryAcquireAsWaiter(BOB, 80, 100, 30)).isTrue();
  }

  @Test
  default void waiterThatLacksAnotherKeyReservesOnlyItsOwnWeight() {
    tryAcquire(ALICE, 10, LONG);
    result(store().acquire(new AcquireRequest(B, ALICE, "", LONG, false)));
    result(
        weightedView(1, 10)
            .acquire(
                new AcquireRequest(AB, token(1), "", LONG, false)
                    .withTurn(new Turn(Duration.ofMinutes(30), true))));
    tryAcquireAsWaiter(BOB, 6, 10, 20);
    tryAcquireAsWaiter(token(2), 10, 10, 10);
    release(ALICE);

    assertThat(tryAcquireAsWaiter(BOB, 6, 10, 20)).isTrue();
  }

  @Test
  default void waitersThatFitTogetherAreGrantedInAnyOrder() {
    tryAcquire(ALICE, 10, LONG);
    for (int i = 0; i < 4; i++) {
      tryAcquireAsWaiter(token(i), 3, 10, 40 - 10 * i);
    }
    release(ALICE);

    assertThat(
            IntStream.of(3, 2, 1, 0)
                .mapToObj(i -> tryAcquireAsWaiter(token(i), 3, 10, 40 - 10 * i)))
        .containsExactly(false, true, true, true);
  }
}
