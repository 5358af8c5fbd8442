// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.REMAINING;
import static io.monolock.store.LoanContract.borrowingFrom;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime;
import io.monolock.store.StoreProblem;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

/** A lock and the loans that reenter it, on a store that partitions keys by their first letter. */
class LoanTest extends InVirtualTime {

  private static final LockOptions LONG = LockOptions.of(ofHours(1)).waitAtMost(ofHours(1));
  private static final LockOptions SHORT = LONG.ttl(ofSeconds(1));
  private static final List<String> KEYS = List.of("a1", "a2", "b");

  private final ScriptedStore store = new ScriptedStore(new FirstLetterPartitionedStore(memory));
  private final ReactiveLocker locker = builder(store).build();

  private Lock acquire(LockOptions options) {
    return run(locker.acquire(KEYS, options)).value();
  }

  private Lock borrow(Lock lender, LockOptions options) {
    return run(locker.acquire("a1", options).transform(borrowingFrom(lender))).value();
  }

  private Stream<String> heldKeys() {
    return KEYS.stream().filter(key -> !isFree(key));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void lenderFreesOnlyTheKeysThatAreNotBorrowed(int permits) {
    Lock lender = acquire(LONG.permits(permits));
    Lock loan = borrow(lender, LONG.permits(permits));

    assertThat(run(lender.release()).value()).isTrue();
    assertThat(heldKeys()).containsExactly("a1");
    assertThat(run(loan.release()).value()).isTrue();
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void localWaiterFollowsTheLastRelease() {
    Lock lender = acquire(LONG);
    var rival = run(locker.acquire(KEYS, LONG));
    Lock loan = borrow(lender, LONG);
    run(lender.release());
    advanceTime(ofSeconds(5));
    assertThat(run(loan.ttl()).value()).isPositive();

    run(loan.release());

    assertThat(rival.value().isValid()).isTrue();
  }

  @Test
  void loanOutlastsMaxHoldOfLender() {
    Lock lender = acquire(SHORT.maxHold(ofSeconds(2)));
    run(lender.releaseAfter(Mono.never()));
    Lock loan = borrow(lender, LONG);

    advanceTime(ofSeconds(5));

    assertThat(loan.isValid()).isTrue();
    assertThat(heldKeys()).containsExactly("a1");
  }

  @Test
  void loansDoNotProlongLender() {
    Lock lender = acquire(SHORT);
    advanceTime(ofMillis(900));
    run(borrow(lender, LONG).release());
    assertThat(heldKeys()).isEqualTo(KEYS);

    advanceTime(ofMillis(200));

    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void lenderDoesNotProlongLoan() {
    Lock lender = acquire(LONG);
    borrow(lender, SHORT);
    run(locker.acquire("b", LONG).transform(borrowingFrom(lender)));
    run(lender.release());
    assertThat(heldKeys()).containsExactly("a1", "b");

    advanceTime(ofSeconds(2));

    assertThat(heldKeys()).containsExactly("b");
  }

  @Test
  void minimumHoldOfLenderAppliesToBorrowedKey() {
    Lock lender = acquire(LONG.holdAtLeast(ofSeconds(10)));
    Lock loan = borrow(lender, LONG);
    run(lender.release());
    assertThat(run(loan.release()).value()).isTrue();

    assertThat(heldKeys()).isEqualTo(KEYS);
    advanceTime(ofSeconds(11));
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void releaseReportsDeletedKey() {
    Lock loan = borrow(acquire(LONG), LONG);
    run(memory.forceRelease("a1"));

    assertThat(run(loan.release()).value()).isFalse();
  }

  @Test
  void failedCheckDoesNotFailReleaseThatFreesNothing() {
    Lock loan = borrow(acquire(LONG), LONG);
    store.next(REMAINING, ScriptedStore.fails(StoreProblem.Reason.TIMEOUT, true));

    assertThat(run(loan.release()).value()).isTrue();
    assertThat(store.count(REMAINING)).isOne();
    assertThat(heldKeys()).isEqualTo(KEYS);
  }

  @Test
  void loanInFlightSurvivesReleaseOfLender() {
    Lock lender = acquire(LONG);
    store.next(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(50), time));
    var loan = run(locker.tryAcquire("a1", LONG).transform(borrowingFrom(lender)));
    run(lender.release());
    advanceTime(ofSeconds(1));

    assertThat(heldKeys()).containsExactly("a1");
    assertThat(run(loan.value().release()).value()).isTrue();
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void loanDoesNotKeepTheKeysOfItsLender() {
    Lock lender = acquire(LONG);
    Lock loan = borrow(lender, LONG);

    assertThat(run(loan.releaseAndKeepFor(ofHours(1))).value()).isFalse();
    assertThat(run(lender.release()).value()).isTrue();
    assertThat(heldKeys()).isEmpty();
  }

  @Test
  void loanKeepsTheKeysThatItHasInherited() {
    Lock lender = acquire(LONG);
    Lock loan = borrow(lender, LONG);
    run(lender.release());

    assertThat(run(loan.releaseAndKeepFor(ofHours(1))).value()).isTrue();
    assertThat(heldKeys()).containsExactly("a1");
  }
}
