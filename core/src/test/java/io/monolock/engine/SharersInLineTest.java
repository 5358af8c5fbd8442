// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.store.StoreProblem.Reason.SERVER_STATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.DelegatingLockStore;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

@DisplayName("Readers and permit waiters in one locker")
class SharersInLineTest {

  private static final Duration TTL = Duration.ofSeconds(60);
  private static final Duration ROUND_TRIP = Duration.ofMillis(1);
  private static final LockOptions ALONE =
      LockOptions.of(TTL)
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)))
          .waitAtMost(Duration.ofSeconds(300));
  private static final LockOptions SHARED = ALONE.shared(true);

  private final VirtualLocker v = new VirtualLocker();
  private final List<SignalProbe<Lock>> all = new ArrayList<>();
  private boolean isClosed;

  private SignalProbe<Lock> waiter(LockOptions options) {
    SignalProbe<Lock> waiter = v.run(v.locker.acquire("a", options));
    all.add(waiter);
    return waiter;
  }

  private List<SignalProbe<Lock>> waiters(int count, LockOptions options) {
    List<SignalProbe<Lock>> waiters = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      waiters.add(waiter(options));
    }
    return waiters;
  }

  private Lock heldElsewhere(LockOptions options) {
    return v.get(v.another().tryAcquire("a", options));
  }

  private static long served(List<SignalProbe<Lock>> waiters) {
    return waiters.stream().filter(waiter -> !waiter.values.isEmpty()).count();
  }

  private void release(SignalProbe<Lock> holder) {
    v.get(holder.value().release());
  }

  private void eachCommandTakesARoundTrip() {
    v.store.always(ACQUIRE, ScriptedStore.answersAfter(ROUND_TRIP, v.time));
  }

  /** Whatever was granted is given back: nothing is left in the store, nor of the line. */
  @AfterEach
  void nothingIsLeft() {
    if (isClosed) {
      return;
    }
    for (int i = 0; i < 3; i++) {
      all.forEach(waiter -> waiter.values.forEach(lock -> v.run(lock.release())));
      v.pass(Duration.ofSeconds(1));
    }
    all.forEach(v::cancel);
    v.pass(Duration.ofSeconds(130));
    assertThat(v.isFree("a")).isTrue();
    assertThat(v.lines()).isZero();
    assertThat(v.locker.activity()).isEmpty();
  }

  @Nested
  class Sharing {

    @Test
    void readersFollowTheFirstGrantTogether() {
      eachCommandTakesARoundTrip();
      List<SignalProbe<Lock>> readers = waiters(10, SHARED);
      assertThat(v.store.count(ACQUIRE)).isEqualTo(1);

      v.pass(ROUND_TRIP.multipliedBy(2));

      assertThat(served(readers)).isEqualTo(10);
      assertThat(v.observed.count("waiting")).isZero();
      assertThat(v.store.count(ACQUIRE)).isEqualTo(10);
    }

    @Test
    void tryAcquireIsNotRefusedWhileReadersAreInFlight() {
      eachCommandTakesARoundTrip();
      List<SignalProbe<Lock>> readers = waiters(2, SHARED);
      SignalProbe<Lock> trying = v.run(v.locker.tryAcquire("a", SHARED));
      all.add(trying);

      v.pass(ROUND_TRIP.multipliedBy(2));

      assertThat(trying.value().isValid()).isTrue();
      assertThat(served(readers)).isEqualTo(2);
    }

    @Test
    void oneReaderAttemptsAndAllAreReportedAsWaiting() {
      heldElsewhere(ALONE.ttl(Duration.ofSeconds(20)));
      eachCommandTakesARoundTrip();
      waiters(100, SHARED);

      v.pass(ROUND_TRIP);

      assertThat(v.store.count(ACQUIRE)).isEqualTo(1);
      assertThat(v.observed.count("waiting")).isEqualTo(100);
      v.pass(Duration.ofSeconds(21));
    }

    @Test
    void readersAtTheFrontAreServedTogether() {
      Lock writer = heldElsewhere(ALONE);
      List<SignalProbe<Lock>> readers = waiters(40, SHARED);
      assertThat(v.store.count(ACQUIRE)).isLessThan(40);

      v.get(writer.release());
      v.store.wakeUp("a");
      v.pass(Duration.ofMillis(5));

      assertThat(served(readers)).isEqualTo(40);
    }

    @Test
    void thousandReadersAreServedInBatches() {
      eachCommandTakesARoundTrip();
      SignalProbe<Lock> writer = waiter(ALONE);
      v.pass(ROUND_TRIP);
      List<SignalProbe<Lock>> readers = waiters(1_000, SHARED);
      v.pass(Duration.ofMillis(50));

      v.run(writer.value().release());
      v.pass(ROUND_TRIP.multipliedBy(1 + 32));

      assertThat(served(readers)).isEqualTo(1_000);
      assertThat(v.store.count(ACQUIRE)).isLessThan(1_010);
    }

    @Test
    void atMostThirtyTwoAttemptsAreInFlight() {
      Lock writer = heldElsewhere(ALONE);
      List<SignalProbe<Lock>> readers = waiters(100, SHARED);
      v.pass(Duration.ofSeconds(1));
      v.get(writer.release());
      eachCommandTakesARoundTrip();
      long before = v.store.count(ACQUIRE);

      v.store.wakeUp("a");
      v.pass(ROUND_TRIP.multipliedBy(4)); // the first one alone, then three times so many
      assertThat(served(readers)).isBetween(1L, 99L);
      v.pass(Duration.ofMillis(16));

      assertThat(served(readers)).isEqualTo(100);
      assertThat(v.store.count(ACQUIRE) - before).isBetween(100L, 105L);
    }

    @Test
    void readersDoNotOvertakeAWriter() {
      List<SignalProbe<Lock>> before = waiters(3, SHARED);
      SignalProbe<Lock> writer = waiter(ALONE);
      List<SignalProbe<Lock>> after = waiters(3, SHARED);
      assertThat(served(before)).isEqualTo(3);
      v.pass(Duration.ofSeconds(5));
      assertThat(writer.isPending()).isTrue();
      assertThat(served(after)).isZero();

      before.forEach(SharersInLineTest.this::release);
      v.pass(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
      assertThat(served(after)).isZero();

      release(writer);
      v.pass(Duration.ZERO);
      assertThat(served(after)).isEqualTo(3);
    }

    @Test
    void readersBehindAWriterKeepWaiting() {
      SignalProbe<Lock> holder = waiter(ALONE);
      List<SignalProbe<Lock>> front = waiters(5, SHARED);
      SignalProbe<Lock> writer = waiter(ALONE);
      List<SignalProbe<Lock>> behind = waiters(5, SHARED);

      release(holder);
      v.pass(Duration.ofSeconds(2));

      assertThat(served(front)).isEqualTo(5);
      assertThat(writer.isPending()).isTrue();
      assertThat(served(behind)).isZero();
    }

    @Test
    void exclusiveLeaseIsNotHandedOffToAReader() {
      SignalProbe<Lock> holder = waiter(ALONE);
      SignalProbe<Lock> reader = waiter(SHARED);

      release(holder);
      v.pass(Duration.ZERO);

      assertThat(reader.value().isValid()).isTrue();
      assertThat(v.store.count(RELEASE)).isEqualTo(1);
      assertThat(v.store.count(TRANSFER)).isZero();
      assertThat(v.get(v.another().tryAcquire("a", SHARED)).release()).isNotNull();
    }

    @Test
    void readLeaseIsNotHandedOffToAWriter() {
      SignalProbe<Lock> reader = waiter(SHARED);
      Lock other = heldElsewhere(SHARED);
      SignalProbe<Lock> writer = waiter(ALONE);

      release(reader);
      v.pass(Duration.ofSeconds(5));
      assertThat(writer.isPending()).isTrue();

      v.get(other.release());
      v.store.wakeUp("a");
      v.pass(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
    }

    @Test
    void readersEnterWhenTheWriterAheadLeaves() {
      Lock other = heldElsewhere(SHARED);
      SignalProbe<Lock> writer = waiter(ALONE);
      List<SignalProbe<Lock>> readers = waiters(4, SHARED);
      v.pass(Duration.ofSeconds(3));
      assertThat(served(readers)).isZero();

      v.cancel(writer);
      v.pass(Duration.ZERO);

      assertThat(served(readers)).isEqualTo(4);
      v.get(other.release());
    }

    @Test
    void failedReaderKeepsItsPosition() {
      v.store.next(
          ACQUIRE,
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.fails(SERVER_STATE, true));
      SignalProbe<Lock> first = waiter(SHARED);
      waiter(SHARED);
      SignalProbe<Lock> refused = waiter(SHARED);
      SignalProbe<Lock> writer = waiter(ALONE);

      v.pass(Duration.ofMillis(10));

      assertThat(first.value().isValid()).isTrue();
      assertThat(refused.value().isValid()).isTrue();
      assertThat(writer.isPending()).isTrue();
    }

    @Test
    void tryAcquireDoesNotOvertakeAnExclusiveWaiterOfThisLocker() {
      SignalProbe<Lock> reader = waiter(SHARED);
      waiter(ALONE);

      assertThat(v.run(v.locker.tryAcquire("a", SHARED)).values).isEmpty();
      assertThat(reader.value().isValid()).isTrue();
    }

    @Test
    void eachRefreshesAndReleasesItsOwnShare() {
      LockOptions shorter = SHARED.ttl(Duration.ofSeconds(3));
      SignalProbe<String> scope =
          v.run(
              v.locker.withLock(
                  "a",
                  shorter,
                  lock -> Mono.delay(Duration.ofSeconds(10), v.time).map(i -> "done")));
      SignalProbe<Lock> other = waiter(SHARED.ttl(Duration.ofSeconds(5)));

      v.pass(Duration.ofSeconds(10));

      assertThat(scope.value()).isEqualTo("done");
      assertThat(other.value().isValid()).isFalse();
    }
  }

  @Nested
  class GivingUp {

    @Test
    void grantForACancelledReaderIsReleased() {
      HeldBack beside = HeldBack.answer();
      v.store.next(
          ACQUIRE,
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          beside);
      waiters(2, SHARED);
      SignalProbe<Lock> cancelled = waiter(SHARED);
      v.pass(ROUND_TRIP);
      assertThat(v.store.count(ACQUIRE)).isEqualTo(3);

      v.cancel(cancelled);
      beside.letThrough();
      v.pass(Duration.ofMillis(1));

      assertThat(v.store.count(RELEASE)).isEqualTo(1);
      assertThat(v.observed.count("abandoned")).isEqualTo(1);
    }

    @Test
    void readerWithALostResponseIsCleanedUpAndRetried() {
      v.store.next(
          ACQUIRE,
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.answerLost());
      waiters(2, SHARED);
      SignalProbe<Lock> lost = waiter(SHARED);

      v.pass(Duration.ofMillis(10));

      assertThat(lost.value().isValid()).isTrue();
      assertThat(v.store.count(RELEASE)).isEqualTo(1);
    }

    private CallOutcome answerLostAfterARoundTrip() {
      return new CallOutcome() {
        @Override
        public <T> Mono<T> of(Mono<T> call) {
          Mono<T> later = ScriptedStore.answersAfter(ROUND_TRIP, v.time).of(call);
          return ScriptedStore.answerLost().of(later);
        }
      };
    }

    @Test
    void attemptInDoubtIsReleasedWhenTheLastReaderIsServed() {
      HeldBack beside = HeldBack.answer();
      v.store.next(
          ACQUIRE,
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          answerLostAfterARoundTrip(),
          beside);
      waiter(SHARED);
      SignalProbe<Lock> second = waiter(SHARED);
      SignalProbe<Lock> third = waiter(SHARED);
      v.pass(ROUND_TRIP.multipliedBy(2));
      v.cancel(second);
      beside.letThrough();
      assertThat(third.value().isValid()).isTrue();

      all.forEach(waiter -> waiter.values.forEach(lock -> v.run(lock.release())));
      v.pass(ROUND_TRIP);

      assertThat(v.isFree("a")).isTrue();
    }

    @Test
    void unansweredAttemptIsRepeatedAfterItsTimeout() {
      v.store.next(
          ACQUIRE,
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.answersAfter(ROUND_TRIP, v.time),
          ScriptedStore.swallowed());
      waiters(2, SHARED);
      SignalProbe<Lock> silent = waiter(SHARED);

      v.pass(Duration.ofSeconds(3));

      assertThat(silent.value().isValid()).isTrue();
    }

    @Test
    void nextReaderTakesOverTheAttemptOfACancelledHead() {
      HeldBack held = HeldBack.answer();
      v.store.next(ACQUIRE, held);
      SignalProbe<Lock> first = waiter(SHARED);
      SignalProbe<Lock> second = waiter(SHARED);

      v.cancel(first);
      held.letThrough();
      v.pass(Duration.ofMillis(1));

      assertThat(second.value().isValid()).isTrue();
    }

    @Test
    void closeFailsWaitingReaders() {
      heldElsewhere(ALONE.ttl(Duration.ofSeconds(20)));
      List<SignalProbe<Lock>> readers = waiters(3, SHARED);

      v.run(v.locker.close());

      assertThat(readers).allMatch(reader -> reader.error != null);
      all.clear();
      isClosed = true;
    }
  }

  @Nested
  class Permits {

    private final LockOptions three = ALONE.permits(3);

    @Test
    void holderCountDoesNotExceedPermits() {
      List<SignalProbe<Lock>> callers = waiters(8, three);

      assertThat(served(callers)).isEqualTo(3);
      v.pass(Duration.ofSeconds(5));
      assertThat(served(callers)).isEqualTo(3);
    }

    /** To one that waited already when the permit was asked for, so that it overtakes no other. */
    @Test
    void localHandoffOfAPermitNeedsNoCommand() {
      List<SignalProbe<Lock>> callers = waiters(5, three);
      v.pass(Duration.ofMillis(1));
      release(callers.get(0));
      v.pass(Duration.ZERO);
      assertThat(callers.get(3).value().isValid()).isTrue();
      int sent = v.store.calls().size();

      release(callers.get(3));
      v.pass(Duration.ZERO);

      assertThat(callers.get(4).value().isValid()).isTrue();
      assertThat(v.store.calls().subList(sent, v.store.calls().size())).isEmpty();
      assertThat(v.memory.holders("a").count().block()).isEqualTo(3);
    }

    @Test
    void oldPermitIsTransferredInOneCommand() {
      VirtualLocker slow = new VirtualLocker(builder -> builder.turn(Duration.ofHours(1)));
      SignalProbe<Lock> holder = slow.run(slow.locker.acquire("a", ALONE.permits(2)));
      slow.run(slow.locker.acquire("a", ALONE.permits(2)));
      SignalProbe<Lock> waiter = slow.run(slow.locker.acquire("a", ALONE.permits(2)));
      slow.pass(Duration.ofSeconds(30));

      slow.get(holder.value().release());
      slow.pass(Duration.ZERO);

      assertThat(waiter.value().isValid()).isTrue();
      assertThat(slow.store.count(TRANSFER)).isEqualTo(1);
      assertThat(slow.store.count(RELEASE)).isZero();
      assertThat(slow.memory.holders("a").count().block()).isEqualTo(2);
    }

    @Test
    void permitIsNotHandedOffToAWaiterWithAnotherLimit() {
      List<SignalProbe<Lock>> callers = waiters(3, three);
      SignalProbe<Lock> two = waiter(ALONE.permits(2));

      release(callers.get(0));
      v.pass(Duration.ofSeconds(2));
      assertThat(two.isPending()).isTrue();
      assertThat(v.memory.holders("a").count().block()).isEqualTo(2);

      release(callers.get(1));
      v.pass(Duration.ofMillis(5));
      assertThat(two.value().isValid()).isTrue();
    }

    @Test
    void permitWaitersAreServedInFifoOrder() {
      List<SignalProbe<Lock>> callers = waiters(30, three);
      for (int i = 0; i < 30; i++) {
        v.pass(Duration.ofMillis(50));
        assertThat(callers.get(i).values).as("caller %d", i).hasSize(1);
        release(callers.get(i));
      }
      assertThat(served(callers)).isEqualTo(30);
    }

    @Test
    void anExclusiveWaiterDrainsTheKey() {
      List<SignalProbe<Lock>> callers = waiters(3, three);
      SignalProbe<Lock> writer = waiter(ALONE);
      SignalProbe<Lock> later = waiter(three);

      release(callers.get(0));
      release(callers.get(1));
      v.pass(Duration.ofSeconds(1));
      assertThat(writer.isPending()).isTrue();
      assertThat(later.isPending()).isTrue();

      release(callers.get(2));
      v.pass(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
      assertThat(later.isPending()).isTrue();
    }
  }

  @Nested
  class Misuse {

    private final LockOptions known = ALONE.token("0123456789abcdefghijkl");

    @Test
    void aTokenThatSharesAKeyIsRefusedItAtOnce() {
      SignalProbe<Lock> reader = waiter(known.shared(true));

      LockStoreException refused = waiter(known).error(LockStoreException.class);

      assertThat(refused.reason()).isEqualTo(Reason.MISUSE);
      assertThat(refused.isTransient()).isFalse();
      assertThat(reader.value().isValid()).isTrue();
      assertThat(v.memory.holders("a").count().block()).isOne();
    }

    @Test
    void aTokenThatHasAKeyForItselfCannotShareIt() {
      SignalProbe<Lock> writer = waiter(known);

      LockStoreException refused = waiter(known.permits(2)).error(LockStoreException.class);

      assertThat(refused.reason()).isEqualTo(Reason.MISUSE);
      assertThat(writer.value().isValid()).isTrue();
    }

    @Test
    void aTokenMayShareOneKeyAndHaveAnotherForItself() {
      SignalProbe<Lock> reader = waiter(known.shared(true));
      SignalProbe<Lock> writer = v.run(v.locker.acquire("b", known));
      release(reader);
      assertThat(v.isFree("a")).isTrue();
      assertThat(v.get(writer.value().release())).isTrue();
    }

    @Test
    void whatCannotBeIsRefusedAtAssembly() {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> v.locker.acquire("a", ALONE.permits(2).fenced(true)))
          .withMessageContaining("permits(2)");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> v.locker.acquire(List.of("a", "b"), SHARED.fenced(true)))
          .withMessageContaining("[a, b]");
      assertThat(v.get(v.locker.tryAcquire("a", SHARED.fenced(true))).fencingToken()).isPresent();
      v.pass(TTL);
    }

    @Test
    void aStoreThatOnlyHasExclusiveLocksRefusesAtAssembly() {
      ReactiveLocker locker =
          ReactiveLocker.create(new DelegatingLockStore(InMemoryLockStore.create()) {});

      assertThatIllegalArgumentException()
          .isThrownBy(() -> locker.acquire("a", SHARED))
          .withMessageContaining("does not support shared(true)");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> locker.attach(List.of("a"), known.token().orElseThrow(), SHARED));
    }
  }

  @Test
  void activityShowsTheMode() {
    waiter(SHARED);
    waiter(ALONE);
    waiter(ALONE.permits(3));

    assertThat(v.locker.activity().stream().map(LockActivity::mode))
        .containsExactly(LockMode.SHARED, LockMode.EXCLUSIVE, LockMode.PERMIT);
  }

  @Test
  void attachGoesOnWithAShare() {
    SignalProbe<Lock> reader = waiter(SHARED);
    String token = reader.value().token();

    Lock attached = v.get(v.another().attach(List.of("a"), token, SHARED));
    assertThat(v.run(v.another().attach(List.of("a"), token, ALONE)).values).isEmpty();

    assertThat(attached.isValid()).isTrue();
    assertThat(v.get(v.locker.holders("a"))).isNotNull();
    assertThat(v.get(attached.release())).isTrue();
  }
}
