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
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Readers and permit waiters in the wait queue of one locker. */
class SharedWaitersTest {

  private static final Duration TTL = Duration.ofSeconds(60);
  private static final Duration ROUND_TRIP = Duration.ofMillis(1);
  private static final LockOptions EXCLUSIVE =
      LockOptions.of(TTL)
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)))
          .waitAtMost(Duration.ofSeconds(300));
  private static final LockOptions SHARED = EXCLUSIVE.shared(true);

  private final VirtualLocker env = new VirtualLocker();
  private final List<SignalProbe<Lock>> allWaiters = new ArrayList<>();
  private boolean isClosed;

  private SignalProbe<Lock> waiter(LockOptions options) {
    SignalProbe<Lock> waiter = env.run(env.locker.acquire("a", options));
    allWaiters.add(waiter);
    return waiter;
  }

  private List<SignalProbe<Lock>> waiters(int count, LockOptions options) {
    List<SignalProbe<Lock>> waiters = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      waiters.add(waiter(options));
    }
    return waiters;
  }

  private Lock holdInOtherProcess(LockOptions options) {
    return env.get(env.otherLocker().tryAcquire("a", options));
  }

  private static long servedCount(List<SignalProbe<Lock>> waiters) {
    return waiters.stream().filter(waiter -> !waiter.values.isEmpty()).count();
  }

  private void release(SignalProbe<Lock> holder) {
    env.get(holder.value().release());
  }

  private void delayRepliesByRoundTrip() {
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(ROUND_TRIP, env.time));
  }

  /** Releases all locks and checks that neither a key nor a wait queue remains. */
  @AfterEach
  void assertNothingRemains() {
    if (isClosed) {
      return;
    }
    for (int i = 0; i < 3; i++) {
      allWaiters.forEach(waiter -> waiter.values.forEach(lock -> env.run(lock.release())));
      env.advanceTime(Duration.ofSeconds(1));
    }
    allWaiters.forEach(env::cancel);
    env.advanceTime(Duration.ofSeconds(130));
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.queueCount()).isZero();
    assertThat(env.locker.activity()).isEmpty();
  }

  @Nested
  class Readers {

    @Test
    void remainingReadersAttemptTogetherAfterFirstGrant() {
      delayRepliesByRoundTrip();
      List<SignalProbe<Lock>> readers = waiters(10, SHARED);
      assertThat(env.store.count(ACQUIRE)).isEqualTo(1);

      env.advanceTime(ROUND_TRIP.multipliedBy(2));

      assertThat(servedCount(readers)).isEqualTo(10);
      assertThat(env.observed.count("waiting")).isZero();
      assertThat(env.store.count(ACQUIRE)).isEqualTo(10);
    }

    @Test
    void tryAcquireIsNotRefusedWhileReadersAreInFlight() {
      delayRepliesByRoundTrip();
      List<SignalProbe<Lock>> readers = waiters(2, SHARED);
      SignalProbe<Lock> trying = env.run(env.locker.tryAcquire("a", SHARED));
      allWaiters.add(trying);

      env.advanceTime(ROUND_TRIP.multipliedBy(2));

      assertThat(trying.value().isValid()).isTrue();
      assertThat(servedCount(readers)).isEqualTo(2);
    }

    @Test
    void oneReaderAttemptsAndAllAreReportedAsWaiting() {
      holdInOtherProcess(EXCLUSIVE.ttl(Duration.ofSeconds(20)));
      delayRepliesByRoundTrip();
      waiters(100, SHARED);

      env.advanceTime(ROUND_TRIP);

      assertThat(env.store.count(ACQUIRE)).isEqualTo(1);
      assertThat(env.observed.count("waiting")).isEqualTo(100);
      env.advanceTime(Duration.ofSeconds(21));
    }

    @Test
    void readersAtFrontOfQueueAreServedTogether() {
      Lock writer = holdInOtherProcess(EXCLUSIVE);
      List<SignalProbe<Lock>> readers = waiters(40, SHARED);
      assertThat(env.store.count(ACQUIRE)).isLessThan(40);

      env.get(writer.release());
      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(5));

      assertThat(servedCount(readers)).isEqualTo(40);
    }

    @Test
    void thousandReadersAreServedInBatches() {
      delayRepliesByRoundTrip();
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);
      env.advanceTime(ROUND_TRIP);
      List<SignalProbe<Lock>> readers = waiters(1_000, SHARED);
      env.advanceTime(Duration.ofMillis(50));

      env.run(writer.value().release());
      env.advanceTime(ROUND_TRIP.multipliedBy(1 + 32));

      assertThat(servedCount(readers)).isEqualTo(1_000);
      assertThat(env.store.count(ACQUIRE)).isLessThan(1_010);
    }

    @Test
    void atMostThirtyTwoAttemptsAreInFlight() {
      Lock writer = holdInOtherProcess(EXCLUSIVE);
      List<SignalProbe<Lock>> readers = waiters(100, SHARED);
      env.advanceTime(Duration.ofSeconds(1));
      env.get(writer.release());
      delayRepliesByRoundTrip();
      long before = env.store.count(ACQUIRE);

      env.store.wakeUp("a");
      env.advanceTime(ROUND_TRIP.multipliedBy(4)); // one attempt first, then three batches
      assertThat(servedCount(readers)).isBetween(1L, 99L);
      env.advanceTime(Duration.ofMillis(16));

      assertThat(servedCount(readers)).isEqualTo(100);
      assertThat(env.store.count(ACQUIRE) - before).isBetween(100L, 105L);
    }

    @Test
    void readersDoNotOvertakeWriter() {
      List<SignalProbe<Lock>> before = waiters(3, SHARED);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);
      List<SignalProbe<Lock>> after = waiters(3, SHARED);
      assertThat(servedCount(before)).isEqualTo(3);
      env.advanceTime(Duration.ofSeconds(5));
      assertThat(writer.isPending()).isTrue();
      assertThat(servedCount(after)).isZero();

      before.forEach(SharedWaitersTest.this::release);
      env.advanceTime(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
      assertThat(servedCount(after)).isZero();

      release(writer);
      env.advanceTime(Duration.ZERO);
      assertThat(servedCount(after)).isEqualTo(3);
    }

    @Test
    void readersBehindWriterKeepWaiting() {
      SignalProbe<Lock> holder = waiter(EXCLUSIVE);
      List<SignalProbe<Lock>> front = waiters(5, SHARED);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);
      List<SignalProbe<Lock>> behind = waiters(5, SHARED);

      release(holder);
      env.advanceTime(Duration.ofSeconds(2));

      assertThat(servedCount(front)).isEqualTo(5);
      assertThat(writer.isPending()).isTrue();
      assertThat(servedCount(behind)).isZero();
    }

    @Test
    void exclusiveLeaseIsNotHandedOffToReader() {
      SignalProbe<Lock> holder = waiter(EXCLUSIVE);
      SignalProbe<Lock> reader = waiter(SHARED);

      release(holder);
      env.advanceTime(Duration.ZERO);

      assertThat(reader.value().isValid()).isTrue();
      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(env.store.count(TRANSFER)).isZero();
      assertThat(env.get(env.otherLocker().tryAcquire("a", SHARED)).release()).isNotNull();
    }

    @Test
    void readLeaseIsNotHandedOffToWriter() {
      SignalProbe<Lock> reader = waiter(SHARED);
      Lock other = holdInOtherProcess(SHARED);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);

      release(reader);
      env.advanceTime(Duration.ofSeconds(5));
      assertThat(writer.isPending()).isTrue();

      env.get(other.release());
      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
    }

    @Test
    void readersAcquireWhenWriterAheadCancels() {
      Lock other = holdInOtherProcess(SHARED);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);
      List<SignalProbe<Lock>> readers = waiters(4, SHARED);
      env.advanceTime(Duration.ofSeconds(3));
      assertThat(servedCount(readers)).isZero();

      env.cancel(writer);
      env.advanceTime(Duration.ZERO);

      assertThat(servedCount(readers)).isEqualTo(4);
      env.get(other.release());
    }

    @Test
    void failedReaderKeepsItsPosition() {
      env.store.next(
          ACQUIRE,
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.fails(SERVER_STATE, true));
      SignalProbe<Lock> first = waiter(SHARED);
      waiter(SHARED);
      SignalProbe<Lock> refused = waiter(SHARED);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);

      env.advanceTime(Duration.ofMillis(10));

      assertThat(first.value().isValid()).isTrue();
      assertThat(refused.value().isValid()).isTrue();
      assertThat(writer.isPending()).isTrue();
    }

    @Test
    void tryAcquireDoesNotOvertakeLocalWriter() {
      SignalProbe<Lock> reader = waiter(SHARED);
      waiter(EXCLUSIVE);

      assertThat(env.run(env.locker.tryAcquire("a", SHARED)).values).isEmpty();
      assertThat(reader.value().isValid()).isTrue();
    }

    @Test
    void eachReaderHasIndependentLease() {
      LockOptions shorter = SHARED.ttl(Duration.ofSeconds(3));
      SignalProbe<String> scope =
          env.run(
              env.locker.withLock(
                  "a",
                  shorter,
                  lock -> Mono.delay(Duration.ofSeconds(10), env.time).map(i -> "done")));
      SignalProbe<Lock> other = waiter(SHARED.ttl(Duration.ofSeconds(5)));

      env.advanceTime(Duration.ofSeconds(10));

      assertThat(scope.value()).isEqualTo("done");
      assertThat(other.value().isValid()).isFalse();
    }
  }

  @Nested
  class CancellationAndFailures {

    @Test
    void grantForCancelledReaderIsReleased() {
      HeldBack parallelReply = HeldBack.reply();
      env.store.next(
          ACQUIRE,
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          parallelReply);
      waiters(2, SHARED);
      SignalProbe<Lock> cancelled = waiter(SHARED);
      env.advanceTime(ROUND_TRIP);
      assertThat(env.store.count(ACQUIRE)).isEqualTo(3);

      env.cancel(cancelled);
      parallelReply.letThrough();
      env.advanceTime(Duration.ofMillis(1));

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(env.observed.count("abandoned")).isEqualTo(1);
    }

    @Test
    void readerWithLostReplyIsCleanedUpAndRetried() {
      env.store.next(
          ACQUIRE,
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.replyLost());
      waiters(2, SHARED);
      SignalProbe<Lock> lost = waiter(SHARED);

      env.advanceTime(Duration.ofMillis(10));

      assertThat(lost.value().isValid()).isTrue();
      assertThat(env.store.count(RELEASE)).isEqualTo(1);
    }

    private CallOutcome replyLostAfterRoundTrip() {
      return new CallOutcome() {
        @Override
        public <T> Mono<T> of(Mono<T> call) {
          Mono<T> later = ScriptedStore.repliesAfter(ROUND_TRIP, env.time).of(call);
          return ScriptedStore.replyLost().of(later);
        }
      };
    }

    @Test
    void attemptInDoubtIsReleasedWhenLastReaderIsServed() {
      HeldBack parallelReply = HeldBack.reply();
      env.store.next(
          ACQUIRE,
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          replyLostAfterRoundTrip(),
          parallelReply);
      waiter(SHARED);
      SignalProbe<Lock> second = waiter(SHARED);
      SignalProbe<Lock> third = waiter(SHARED);
      env.advanceTime(ROUND_TRIP.multipliedBy(2));
      env.cancel(second);
      parallelReply.letThrough();
      assertThat(third.value().isValid()).isTrue();

      allWaiters.forEach(waiter -> waiter.values.forEach(lock -> env.run(lock.release())));
      env.advanceTime(ROUND_TRIP);

      assertThat(env.isFree("a")).isTrue();
    }

    @Test
    void attemptWithoutReplyIsRepeatedAfterTimeout() {
      env.store.next(
          ACQUIRE,
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.repliesAfter(ROUND_TRIP, env.time),
          ScriptedStore.neverReplies());
      waiters(2, SHARED);
      SignalProbe<Lock> silent = waiter(SHARED);

      env.advanceTime(Duration.ofSeconds(3));

      assertThat(silent.value().isValid()).isTrue();
    }

    @Test
    void nextReaderTakesOverAttemptOfCancelledHead() {
      HeldBack held = HeldBack.reply();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> first = waiter(SHARED);
      SignalProbe<Lock> second = waiter(SHARED);

      env.cancel(first);
      held.letThrough();
      env.advanceTime(Duration.ofMillis(1));

      assertThat(second.value().isValid()).isTrue();
    }

    @Test
    void closeFailsWaitingReaders() {
      holdInOtherProcess(EXCLUSIVE.ttl(Duration.ofSeconds(20)));
      List<SignalProbe<Lock>> readers = waiters(3, SHARED);

      env.run(env.locker.close());

      assertThat(readers).allMatch(reader -> reader.error != null);
      allWaiters.clear();
      isClosed = true;
    }
  }

  @Nested
  class Permits {

    private final LockOptions three = EXCLUSIVE.permits(3);

    @Test
    void holderCountDoesNotExceedPermits() {
      List<SignalProbe<Lock>> callers = waiters(8, three);

      assertThat(servedCount(callers)).isEqualTo(3);
      env.advanceTime(Duration.ofSeconds(5));
      assertThat(servedCount(callers)).isEqualTo(3);
    }

    /**
     * The recipient must have been queued before the permit was requested, so it overtakes nobody.
     */
    @Test
    void localHandoffOfPermitNeedsNoCommand() {
      List<SignalProbe<Lock>> callers = waiters(5, three);
      env.advanceTime(Duration.ofMillis(1));
      release(callers.get(0));
      env.advanceTime(Duration.ZERO);
      assertThat(callers.get(3).value().isValid()).isTrue();
      int sent = env.store.calls().size();

      release(callers.get(3));
      env.advanceTime(Duration.ZERO);

      assertThat(callers.get(4).value().isValid()).isTrue();
      assertThat(env.store.calls().subList(sent, env.store.calls().size())).isEmpty();
      assertThat(env.memory.holders("a").count().block()).isEqualTo(3);
    }

    @Test
    void oldPermitIsTransferredInOneCommand() {
      VirtualLocker slow = new VirtualLocker(builder -> builder.turn(Duration.ofHours(1)));
      SignalProbe<Lock> holder = slow.run(slow.locker.acquire("a", EXCLUSIVE.permits(2)));
      slow.run(slow.locker.acquire("a", EXCLUSIVE.permits(2)));
      SignalProbe<Lock> waiter = slow.run(slow.locker.acquire("a", EXCLUSIVE.permits(2)));
      slow.advanceTime(Duration.ofSeconds(30));

      slow.get(holder.value().release());
      slow.advanceTime(Duration.ZERO);

      assertThat(waiter.value().isValid()).isTrue();
      assertThat(slow.store.count(TRANSFER)).isEqualTo(1);
      assertThat(slow.store.count(RELEASE)).isZero();
      assertThat(slow.memory.holders("a").count().block()).isEqualTo(2);
    }

    @Test
    void permitIsNotHandedOffToWaiterWithDifferentLimit() {
      List<SignalProbe<Lock>> callers = waiters(3, three);
      SignalProbe<Lock> two = waiter(EXCLUSIVE.permits(2));

      release(callers.get(0));
      env.advanceTime(Duration.ofSeconds(2));
      assertThat(two.isPending()).isTrue();
      assertThat(env.memory.holders("a").count().block()).isEqualTo(2);

      release(callers.get(1));
      env.advanceTime(Duration.ofMillis(5));
      assertThat(two.value().isValid()).isTrue();
    }

    @Test
    void permitWaitersAreServedInFifoOrder() {
      List<SignalProbe<Lock>> callers = waiters(30, three);
      for (int i = 0; i < 30; i++) {
        env.advanceTime(Duration.ofMillis(50));
        assertThat(callers.get(i).values).as("caller %d", i).hasSize(1);
        release(callers.get(i));
      }
      assertThat(servedCount(callers)).isEqualTo(30);
    }

    @Test
    void exclusiveWaiterBlocksNewPermitsUntilAllAreReleased() {
      List<SignalProbe<Lock>> callers = waiters(3, three);
      SignalProbe<Lock> writer = waiter(EXCLUSIVE);
      SignalProbe<Lock> later = waiter(three);

      release(callers.get(0));
      release(callers.get(1));
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(writer.isPending()).isTrue();
      assertThat(later.isPending()).isTrue();

      release(callers.get(2));
      env.advanceTime(Duration.ofMillis(5));
      assertThat(writer.value().isValid()).isTrue();
      assertThat(later.isPending()).isTrue();
    }
  }

  @Nested
  class Misuse {

    private final LockOptions withToken = EXCLUSIVE.token("0123456789abcdefghijkl");

    @Test
    void upgradeFromSharedToExclusiveFailsAsMisuse() {
      SignalProbe<Lock> reader = waiter(withToken.shared(true));

      LockStoreException refused = waiter(withToken).error(LockStoreException.class);

      assertThat(refused.reason()).isEqualTo(Reason.MISUSE);
      assertThat(refused.isTransient()).isFalse();
      assertThat(reader.value().isValid()).isTrue();
      assertThat(env.memory.holders("a").count().block()).isOne();
    }

    @Test
    void permitForExclusiveHolderFailsAsMisuse() {
      SignalProbe<Lock> writer = waiter(withToken);

      LockStoreException refused = waiter(withToken.permits(2)).error(LockStoreException.class);

      assertThat(refused.reason()).isEqualTo(Reason.MISUSE);
      assertThat(writer.value().isValid()).isTrue();
    }

    @Test
    void tokenMayHoldDifferentKeysInDifferentModes() {
      SignalProbe<Lock> reader = waiter(withToken.shared(true));
      SignalProbe<Lock> writer = env.run(env.locker.acquire("b", withToken));
      release(reader);
      assertThat(env.isFree("a")).isTrue();
      assertThat(env.get(writer.value().release())).isTrue();
    }

    @Test
    void fencingOfPermitsAndMultiKeyReadersIsRejectedAtAssembly() {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> env.locker.acquire("a", EXCLUSIVE.permits(2).fenced(true)))
          .withMessageContaining("permits(2)");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> env.locker.acquire(List.of("a", "b"), SHARED.fenced(true)))
          .withMessageContaining("[a, b]");
      assertThat(env.get(env.locker.tryAcquire("a", SHARED.fenced(true))).fencingToken())
          .isPresent();
      env.advanceTime(TTL);
    }

    @Test
    void sharedLockIsRejectedAtAssemblyByExclusiveOnlyStore() {
      ReactiveLocker locker = ReactiveLocker.create(new MinimalStore(InMemoryLockStore.create()));

      assertThatIllegalArgumentException()
          .isThrownBy(() -> locker.acquire("a", SHARED))
          .withMessageContaining("does not support shared(true)");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> locker.attach(List.of("a"), withToken.token().orElseThrow(), SHARED));
    }
  }

  @Test
  void activityListsMode() {
    waiter(SHARED);
    waiter(EXCLUSIVE);
    waiter(EXCLUSIVE.permits(3));

    assertThat(env.locker.activity().stream().map(LockActivity::mode))
        .containsExactly(LockMode.SHARED, LockMode.EXCLUSIVE, LockMode.PERMIT);
  }

  @Test
  void readLockCanBeAttachedOnlyAsShared() {
    SignalProbe<Lock> reader = waiter(SHARED);
    String token = reader.value().token();

    Lock attached = env.get(env.otherLocker().attach(List.of("a"), token, SHARED));
    assertThat(env.run(env.otherLocker().attach(List.of("a"), token, EXCLUSIVE)).values).isEmpty();

    assertThat(attached.isValid()).isTrue();
    assertThat(env.get(env.locker.holders("a"))).isNotNull();
    assertThat(env.get(attached.release())).isTrue();
  }
}
