// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.store.StoreProblem.Reason.PERMISSION;
import static io.monolock.store.StoreProblem.Reason.SERVER_STATE;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

class WaitQueueTest {

  private static final Duration TTL = Duration.ofSeconds(10);
  private static final Retry ALMOST_NEVER = Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1));
  private static final LockOptions OPTIONS =
      LockOptions.of(TTL).retry(ALMOST_NEVER).waitAtMost(Duration.ofSeconds(60));

  private VirtualLocker env = new VirtualLocker();

  private Lock holdLocally() {
    return env.get(env.locker.tryAcquire("a", TTL));
  }

  private Lock holdInOtherProcess() {
    return env.get(env.otherLocker().tryAcquire("a", TTL));
  }

  private SignalProbe<Lock> waiter() {
    return env.run(env.locker.acquire("a", OPTIONS));
  }

  private List<SignalProbe<Lock>> waiters(int count) {
    List<SignalProbe<Lock>> waiters = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      waiters.add(waiter());
    }
    return waiters;
  }

  private static long servedCount(List<SignalProbe<Lock>> waiters) {
    return waiters.stream().filter(waiter -> !waiter.values.isEmpty()).count();
  }

  @Nested
  class Queueing {

    @Test
    void onlyHeadOfQueueSendsAttempts() {
      holdInOtherProcess();
      for (int i = 0; i < 100; i++) {
        env.run(env.locker.acquire("a", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(5))));
      }
      env.advanceTime(Duration.ofSeconds(4));

      assertThat(env.store.count(ACQUIRE)).isGreaterThan(4);
      assertThat(new HashSet<>(env.store.tokens())).hasSize(1);
      assertThat(env.observed.count("waiting")).isEqualTo(100);
    }

    @Test
    void headPollsEverySecondWhileOtherWaitersAreQueued() {
      holdInOtherProcess();
      waiter();
      env.advanceTime(Duration.ofMillis(3_500));
      assertThat(env.store.count(ACQUIRE)).isEqualTo(1);

      waiter();
      env.advanceTime(Duration.ofMillis(3_500));
      assertThat(env.store.count(ACQUIRE)).isEqualTo(4);
    }

    @Test
    void tryAcquireDoesNotOvertakeWaitersOrSendCommand() {
      holdInOtherProcess();
      waiter();
      long sent = env.store.count(ACQUIRE);

      SignalProbe<Lock> trying = env.run(env.locker.tryAcquire("a", TTL));
      SignalProbe<Lock> shortWaiter =
          env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ZERO)));

      assertThat(trying.values).isEmpty();
      assertThat(trying.error).isNull();
      assertThat(trying.end).isNotNull();
      LockNotAcquiredException busy = shortWaiter.error(LockNotAcquiredException.class);
      assertThat(busy.attempts()).isZero();
      assertThat(busy.retryAfter()).contains(TTL);
      assertThat(busy).hasMessageContaining("[a]: other callers in this process are ahead");
      assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);
    }

    @Test
    void tryAcquireOvertakesWaiterWhoseFirstAttemptIsInFlight() {
      env.store.next(ACQUIRE, HeldBack.call());
      SignalProbe<Lock> inFlight = waiter();

      assertThat(env.get(env.locker.tryAcquire("a", TTL)).isValid()).isTrue();
      assertThat(inFlight.isPending()).isTrue();
    }

    @Test
    void overlappingKeySetsHaveSeparateQueues() {
      env.get(env.otherLocker().tryAcquire("b", TTL));
      SignalProbe<Lock> both = env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));

      assertThat(waiter().value().isValid()).isTrue();
      assertThat(both.isPending()).isTrue();
    }

    @Test
    void queueBlockedByOlderWaiterResumesAfterThatWaiterIsServed() {
      Lock foreign = env.get(env.otherLocker().tryAcquire("b", TTL));
      Retry often = Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(20));
      SignalProbe<Lock> older =
          env.run(env.locker.acquire(List.of("a", "b"), OPTIONS.retry(often)));
      env.get(foreign.release());
      Lock other = env.get(env.locker.acquire("b", OPTIONS));
      SignalProbe<Lock> overtaking = waiter();
      for (int i = 0; i < 20 && !overtaking.isPending(); i++) {
        env.get(overtaking.value().release());
        overtaking = waiter();
      }
      overtaking.cancel();
      SignalProbe<Lock> younger = env.run(env.locker.acquire(List.of("a", "c"), OPTIONS));
      assertThat(younger.isPending()).isTrue();

      env.get(other.release());
      env.advanceTime(Duration.ofMillis(50));
      env.get(older.value().release());
      env.advanceTime(Duration.ofMillis(50));

      assertThat(younger.value().isValid()).isTrue();
    }

    @Test
    void nextWaiterAttemptsImmediatelyWhenHeadCancels() {
      Lock holder = holdInOtherProcess();
      List<SignalProbe<Lock>> waiters = waiters(2);
      env.get(holder.release());

      waiters.get(0).cancel();
      env.advanceTime(Duration.ZERO);

      assertThat(waiters.get(1).value().isValid()).isTrue();
    }

    @Test
    void nextWaiterAttemptsImmediatelyWhenHeadTimesOut() {
      Lock holder = holdInOtherProcess();
      env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofMillis(500))));
      SignalProbe<Lock> next = waiter();
      env.advanceTime(Duration.ofMillis(400));
      env.get(holder.release());

      env.advanceTime(Duration.ofMillis(100));

      assertThat(next.value().isValid()).isTrue();
    }

    @Test
    void queuedWaiterTimesOutWithLastReplyOfHead() {
      holdInOtherProcess();
      waiter();
      SignalProbe<Lock> shortWaiter =
          env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
      env.advanceTime(Duration.ofMillis(999));
      assertThat(shortWaiter.isPending()).isTrue();
      env.advanceTime(Duration.ofMillis(1));

      LockNotAcquiredException busy = shortWaiter.error(LockNotAcquiredException.class);
      assertThat(busy.attempts()).isZero();
      assertThat(busy.retryAfter()).contains(Duration.ofSeconds(9));
    }

    @Test
    void queuedWaiterTimesOutWithStoreErrorIfHeadGotNoReply() {
      env.store.always(ACQUIRE, ScriptedStore.fails(UNAVAILABLE, true));
      waiter();
      SignalProbe<Lock> behind =
          env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(behind.error(LockStoreException.class).reason())
          .isEqualTo(StoreProblem.Reason.UNAVAILABLE);
    }

    @Test
    void callerSuppliedTokenBypassesQueue() {
      String token = "aTokenOfTheUsers_22chr";
      LockOptions withToken = OPTIONS.token(token);
      env.get(env.locker.acquire("a", withToken));
      waiters(3);

      Lock again = env.run(env.locker.acquire("a", withToken)).value();

      assertThat(again.token()).isEqualTo(token);
    }

    @Test
    void waiterWithCallerSuppliedTokenLeavesNoState() {
      Lock holder = holdInOtherProcess();
      SignalProbe<Lock> withToken =
          env.run(env.locker.acquire("a", OPTIONS.token("aTokenOfTheUsers_22chr")));
      SignalProbe<Lock> next = waiter();
      env.get(holder.release());
      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(1));

      env.get(withToken.value().release());

      assertThat(next.value().isValid()).isTrue();
      env.get(next.value().release());
      assertThat(env.store.wakeUpSubscribers()).isZero();
      assertThat(env.queueCount()).isZero();
    }

    @Test
    void closeFailsAllWaitersWithoutFurtherAttempts() {
      holdInOtherProcess();
      List<SignalProbe<Lock>> waiters = waiters(50);
      long sent = env.store.count(ACQUIRE);

      env.run(env.locker.close());

      waiters.forEach(waiter -> waiter.error(LockerClosedException.class));
      assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);
    }
  }

  @Nested
  class Handoff {

    private final LockOptions other = OPTIONS.ttl(TTL.multipliedBy(2));

    /** Uses a different TTL than the holder, which forces a transfer instead of a local handoff. */
    private SignalProbe<Lock> waiterWithLongerTtl() {
      return env.run(env.locker.acquire("a", other));
    }

    @Test
    void localHandoffReusesLeaseAndTokenWithoutCommand() {
      Lock holder = holdLocally();
      Duration deadline = holder.remaining();
      SignalProbe<Lock> next = waiter();
      long sent = env.store.calls().size();

      assertThat(env.get(holder.release())).isTrue();

      assertThat(next.value().isValid()).isTrue();
      assertThat(next.value().remaining()).isEqualTo(deadline);
      assertThat(holder.isValid()).isFalse();
      assertThat(env.store.calls()).hasSize((int) sent);
      assertThat(env.observed.events)
          .contains("acquired [a] attempts=1", "released [a] wasOurs=true");
      assertThat(env.store.tokens()).contains(next.value().token());
      assertThat(holder.token()).isNotEqualTo(next.value().token());
      assertThat(env.get(next.value().ttl())).isPositive();
    }

    @Test
    void leaseRequestedBeforeForceReleaseIsNotHandedOffLocally() {
      HeldBack reply = HeldBack.reply();
      env.store.next(ACQUIRE, reply);
      SignalProbe<Lock> first = env.run(env.locker.acquire("a", OPTIONS));
      SignalProbe<Lock> second = env.run(env.locker.acquire("a", OPTIONS));
      env.get(env.locker.forceRelease("a"));
      Lock others = env.get(env.otherLocker().acquire("a", OPTIONS));
      reply.letThrough();

      env.run(first.value().release());

      assertThat(second.values).isEmpty();
      assertThat(others.isValid()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void twoAlternatingCallersSendFewCommands(boolean isScoped) {
      Mono<?> once =
          isScoped
              ? env.locker.withLock("a", OPTIONS, lock -> Mono.just("body"))
              : env.locker.acquire("a", OPTIONS).flatMap(Lock::release);

      Lock holder = holdLocally();
      SignalProbe<?> both = env.run(Flux.merge(once.repeat(99), once.repeat(99)));
      env.get(holder.release());

      assertThat(both.values).hasSize(200);
      assertThat(env.store.calls()).hasSizeLessThan(20);
    }

    @Test
    void transferToNextWaiterTakesOneCommand() {
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiterWithLongerTtl();
      long sent = env.store.calls().size();

      assertThat(env.get(holder.release())).isTrue();

      assertThat(next.value().isValid()).isTrue();
      assertThat(env.store.calls()).hasSize((int) sent + 1).endsWith(TRANSFER);
    }

    @Test
    void waitersAreServedInFifoOrder() {
      Lock holder = holdLocally();
      List<Integer> servedCount = new ArrayList<>();
      List<Integer> expected = new ArrayList<>();
      for (int i = 0; i < 25; i++) {
        int number = i;
        expected.add(i);
        env.run(
            env.locker.withLock(
                "a", OPTIONS, lock -> Mono.fromRunnable(() -> servedCount.add(number))));
      }

      env.run(holder.release());

      assertThat(servedCount).isEqualTo(expected);
      assertThat(env.isFree("a")).isTrue();
    }

    @Test
    void nextHolderGetsHigherFencingToken() {
      Lock first = env.get(env.locker.acquire("a", OPTIONS.fenced(true)));
      SignalProbe<Lock> next = env.run(env.locker.acquire("a", OPTIONS.fenced(true)));

      env.get(first.release());

      assertThat(next.value().fencingToken().getAsLong())
          .isGreaterThan(first.fencingToken().getAsLong());
    }

    @Test
    void handoffSkipsCancelledWaiter() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = List.of(waiterWithLongerTtl(), waiter(), waiter());
      waiters.get(1).cancel();

      env.get(holder.release());
      env.get(waiters.get(0).value().release());

      assertThat(waiters.get(1).values).isEmpty();
      assertThat(waiters.get(2).value().isValid()).isTrue();
      assertThat(env.store.count(TRANSFER)).isEqualTo(2);
    }

    @Test
    void lockGoesToNextWaiterIfRecipientCancelsDuringTransfer() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = List.of(waiterWithLongerTtl(), waiterWithLongerTtl());
      HeldBack held = HeldBack.reply();
      env.store.next(TRANSFER, held);
      env.run(holder.release());

      waiters.get(0).cancel();
      held.letThrough();
      env.advanceTime(Duration.ZERO);

      assertThat(waiters.get(0).values).isEmpty();
      assertThat(waiters.get(1).value().isValid()).isTrue();
      assertThat(env.observed.count("abandoned")).isZero();
    }

    @Test
    void keysAreReleasedIfLastWaiterCancelsDuringTransfer() {
      Lock holder = holdLocally();
      SignalProbe<Lock> only = waiterWithLongerTtl();
      HeldBack held = HeldBack.reply();
      env.store.next(TRANSFER, held);
      env.run(holder.release());

      only.cancel();
      held.letThrough();
      env.advanceTime(Duration.ZERO);

      assertThat(env.isFree("a")).isTrue();
      assertThat(env.queueCount()).isZero();
    }

    @Test
    void failedTransferFallsBackToRelease() {
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiterWithLongerTtl();
      env.store.next(TRANSFER, ScriptedStore.fails(SERVER_STATE, true));

      assertThat(env.get(holder.release())).isTrue();
      env.advanceTime(Duration.ofMillis(1));

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(next.value().isValid()).isTrue();
    }

    @Test
    void permissionErrorInTransferFailsRecipientButNotRelease() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = List.of(waiterWithLongerTtl(), waiterWithLongerTtl());
      env.store.next(TRANSFER, ScriptedStore.fails(PERMISSION, false));

      assertThat(env.get(holder.release())).isTrue();
      env.advanceTime(Duration.ofMillis(1));

      waiters.get(0).error(LockStoreException.class);
      assertThat(waiters.get(1).value().isValid()).isTrue();
    }

    @Test
    void fatalErrorInTransferDoesNotDelayReleaseOrOtherWaiters() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = List.of(waiterWithLongerTtl(), waiterWithLongerTtl());
      env.store.next(
          TRANSFER,
          new CallOutcome() {
            @Override
            public <T> Mono<T> of(Mono<T> call) {
              throw new NoClassDefFoundError("gone");
            }
          });

      assertThat(env.get(holder.release())).isTrue();
      env.advanceTime(Duration.ofMillis(1));

      waiters.get(0).error(LockStoreException.class);
      assertThat(waiters.get(1).value().isValid()).isTrue();
    }

    @Test
    void nextWaiterGetsLockIfTransferReplyIsLost() {
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiterWithLongerTtl();
      env.store.next(TRANSFER, ScriptedStore.replyLost());

      assertThat(env.get(holder.release())).isTrue();
      env.advanceTime(Duration.ofMillis(1));

      assertThat(next.value().isValid()).isTrue();
      assertThat(env.get(next.value().ttl())).isPositive();
    }

    @Test
    void transferWithoutReplyDelaysCallersAtMostCommandTimeout() {
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiterWithLongerTtl();
      env.store.next(TRANSFER, ScriptedStore.neverReplies());

      SignalProbe<Boolean> release = env.run(holder.release());
      env.advanceTime(Duration.ofSeconds(2).plusMillis(1));

      assertThat(release.end).isNotNull();
      assertThat(next.value().isValid()).isTrue();
    }

    @Test
    void keysAreNotHandedOffDuringHoldAtLeast() {
      Lock holder = env.get(env.locker.acquire("a", OPTIONS.holdAtLeast(Duration.ofMillis(100))));
      SignalProbe<Lock> next = waiter();

      env.get(holder.release());
      assertThat(env.store.count(TRANSFER)).isZero();
      env.advanceTime(Duration.ofMillis(99));
      assertThat(next.isPending()).isTrue();
      env.advanceTime(Duration.ofMillis(3));
      assertThat(next.value().isValid()).isTrue();
    }

    @Test
    void lockIsEmittedOnceIfTransferAndAttemptBothSucceed() {
      Lock holder = holdLocally();
      HeldBack held = HeldBack.call();
      env.store.next(ACQUIRE, held);
      SignalProbe<Lock> next = waiterWithLongerTtl();
      env.get(holder.release());
      assertThat(next.value().isValid()).isTrue();

      held.letThrough();
      env.advanceTime(Duration.ZERO);

      assertThat(next.values).hasSize(1);
      env.get(next.value().release());
      assertThat(env.isFree("a")).isTrue();
    }

    @Test
    void nextWaiterAcquiresWhenLocalLockExpires() {
      env.get(env.locker.acquire("a", OPTIONS.ttl(Duration.ofSeconds(1))));
      SignalProbe<Lock> next = waiter();

      env.advanceTime(Duration.ofMillis(1_002));

      assertThat(next.value().isValid()).isTrue();
    }
  }

  @Nested
  class TimeSlices {

    private final Duration turn = Duration.ofMillis(100);

    private int servedCount;

    /**
     * Releases successive holders until the locker frees the keys, and returns the elapsed time.
     */
    private Duration runTimeSlice(List<SignalProbe<Lock>> waiters) {
      long released = env.store.count(RELEASE);
      int ms = 0;
      while (true) {
        env.run(waiters.get(servedCount).value().release());
        if (env.store.count(RELEASE) > released) {
          servedCount++;
          return Duration.ofMillis(ms);
        }
        servedCount++;
        env.advanceTime(Duration.ofMillis(1));
        ms++;
      }
    }

    /** Advances time until the next waiter holds the lock. */
    private void awaitNext(List<SignalProbe<Lock>> waiters) {
      for (int i = 0; i < 100 && waiters.get(servedCount).isPending(); i++) {
        env.advanceTime(Duration.ofNanos(500_000));
      }
    }

    @Test
    void keysAreFreedForOtherProcessesAfterTimeSlice() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = waiters(3);
      env.run(holder.release());
      assertThat(env.store.count(RELEASE)).isZero();
      env.advanceTime(turn);

      env.run(waiters.get(0).value().release());

      assertThat(env.store.count(RELEASE)).isEqualTo(1);
      assertThat(env.store.count(TRANSFER)).isZero();
      assertThat(servedCount(waiters)).isEqualTo(1);
      Lock elsewhere = env.get(env.otherLocker().tryAcquire("a", TTL));
      env.advanceTime(Duration.ofMillis(10));
      assertThat(servedCount(waiters)).isEqualTo(1);
      env.get(elsewhere.release());
      env.advanceTime(Duration.ofSeconds(1));
      assertThat(servedCount(waiters)).isEqualTo(2);
    }

    @Test
    void queueResumesAfterTenthOfTimeSliceWithoutContention() {
      Lock holder = holdLocally();
      List<SignalProbe<Lock>> waiters = waiters(3);
      env.advanceTime(turn);
      env.run(holder.release());

      env.advanceTime(Duration.ofNanos(9_999_999));
      assertThat(servedCount(waiters)).isZero();
      env.advanceTime(Duration.ofNanos(1));
      assertThat(servedCount(waiters)).isEqualTo(1);
    }

    @Test
    void lockerYieldsForAtLeastThreeMilliseconds() {
      env = new VirtualLocker(builder -> builder.turn(Duration.ofMillis(1)));
      Lock holder = holdLocally();
      SignalProbe<Lock> waiter = waiter();
      env.advanceTime(Duration.ofMillis(1));
      env.run(holder.release());

      env.advanceTime(Duration.ofNanos(2_999_999));
      assertThat(waiter.isPending()).isTrue();
      env.advanceTime(Duration.ofNanos(1));
      assertThat(waiter.value().isValid()).isTrue();
    }

    @Test
    void wakeUpFromOwnReleaseDoesNotEndYield() {
      Lock holder = holdLocally();
      SignalProbe<Lock> waiter = waiter();
      env.advanceTime(turn);
      env.run(holder.release());

      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(9));
      assertThat(waiter.isPending()).isTrue();

      env.advanceTime(Duration.ofMillis(1));
      assertThat(waiter.value().isValid()).isTrue();
    }

    /** Lets another process hold the key briefly while this locker yields. */
    private void contendFromOtherProcess(List<SignalProbe<Lock>> waiters) {
      Lock elsewhere = env.get(env.otherLocker().tryAcquire("a", TTL));
      env.advanceTime(Duration.ofMillis(20));
      env.get(elsewhere.release());
      env.store.wakeUp("a");
      awaitNext(waiters);
    }

    @Test
    void timeSliceShrinksAfterContentionAndThenDoubles() {
      List<SignalProbe<Lock>> waiters = waiters(400);
      assertThat(runTimeSlice(waiters)).isEqualTo(turn);
      contendFromOtherProcess(waiters);

      List<Duration> slices = new ArrayList<>();
      for (int i = 0; i < 6; i++) {
        slices.add(runTimeSlice(waiters));
        awaitNext(waiters);
      }

      assertThat(slices)
          .extracting(Duration::toMillis)
          .containsExactly(5L, 10L, 20L, 40L, 80L, 100L);
    }

    @Test
    void lockerYieldsLongerAfterContention() {
      List<SignalProbe<Lock>> waiters = waiters(400);
      runTimeSlice(waiters);
      contendFromOtherProcess(waiters);
      runTimeSlice(waiters);
      SignalProbe<Lock> next = waiters.get(servedCount);

      env.advanceTime(Duration.ofNanos(5_999_999));
      assertThat(next.isPending()).isTrue();
      env.advanceTime(Duration.ofNanos(1));
      assertThat(next.value().isValid()).isTrue();
    }

    @Test
    void twoAlternatingCallersAlsoYieldToOtherProcesses() {
      Lock current = holdLocally();
      for (int i = 0; i < 12; i++) {
        SignalProbe<Lock> other = waiter();
        env.advanceTime(Duration.ofMillis(10));
        env.run(current.release());
        env.advanceTime(Duration.ofMillis(10));
        current = other.value();
      }

      assertThat(env.store.count(RELEASE)).isBetween(1L, 3L);
    }

    @Test
    void zeroTurnDisablesHandoff() {
      env = new VirtualLocker(builder -> builder.turn(Duration.ZERO));
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiter();

      env.run(holder.release());
      env.advanceTime(Duration.ofMillis(3));

      assertThat(next.value().isValid()).isTrue();
      assertThat(env.store.count(TRANSFER)).isZero();
      assertThat(env.store.count(RELEASE)).isEqualTo(1);
    }
  }

  @Nested
  class WakeUps {

    @Test
    void wakeUpTriggersImmediateAttempt() {
      Lock holder = holdInOtherProcess();
      SignalProbe<Lock> waiter = waiter();
      env.advanceTime(Duration.ofMillis(5));
      env.get(holder.release());

      env.store.wakeUp("a");
      env.advanceTime(Duration.ZERO);

      assertThat(waiter.value().isValid()).isTrue();
    }

    @Test
    void wakeUpDuringAttemptTriggersAnotherAttempt() {
      Lock holder = holdInOtherProcess();
      SignalProbe<Lock> waiter = waiter();
      env.advanceTime(Duration.ofMillis(5));
      HeldBack reply = HeldBack.reply();
      env.store.next(ACQUIRE, reply);
      env.store.wakeUp("a");
      env.advanceTime(Duration.ZERO);
      env.get(holder.release());

      env.store.wakeUp("a");
      reply.letThrough();
      env.advanceTime(Duration.ofMillis(1));

      assertThat(waiter.value().isValid()).isTrue();
    }

    @Test
    void wakeUpForOtherKeyIsIgnored() {
      holdInOtherProcess();
      waiter();
      env.advanceTime(Duration.ofMillis(5));
      long sent = env.store.count(ACQUIRE);

      env.store.wakeUp("b");
      env.advanceTime(Duration.ZERO);

      assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);
    }

    @Test
    void continuousWakeUpsAreThrottled() {
      holdInOtherProcess();
      waiter();
      long first = env.store.count(ACQUIRE);
      for (int i = 0; i < 1_000; i++) {
        env.store.wakeUp("a");
        env.advanceTime(Duration.ofNanos(100_000));
      }

      // gaps of 0.25, 0.5, 1, 2, 4 and then 5 ms
      assertThat(env.store.count(ACQUIRE) - first).isBetween(20L, 25L);
    }

    @Test
    void attemptAfterWakeUpIsDelayedWhileKeyIsHeldLocally() {
      Lock holder = holdLocally();
      SignalProbe<Lock> servedCount = waiter();
      waiter();
      env.run(holder.release());
      long sent = env.store.count(ACQUIRE);
      for (int i = 0; i < 50; i++) {
        env.store.wakeUp("a");
        env.advanceTime(Duration.ofNanos(100_000));
      }
      assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);

      env.advanceTime(Duration.ofMillis(5));

      assertThat(servedCount.value().isValid()).isTrue();
      assertThat(env.store.count(ACQUIRE)).isEqualTo(sent + 1);
    }

    @Test
    void waiterAcquiresSoonAfterLocalLockIsForceReleased() {
      env.get(env.locker.acquire("a", OPTIONS));
      List<SignalProbe<Lock>> waiters = waiters(2);
      env.get(env.memory.forceRelease("a"));

      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(10));

      assertThat(waiters.get(0).value().isValid()).isTrue();
    }

    @Test
    void wakeUpsAreSubscribedOnlyWhileThereAreWaiters() {
      Lock holder = holdInOtherProcess();
      List<SignalProbe<Lock>> waiters = waiters(3);
      assertThat(env.store.wakeUpSubscribers()).isEqualTo(1);
      env.get(holder.release());
      env.store.wakeUp("a");
      env.advanceTime(Duration.ofMillis(1));
      waiters.subList(1, 3).forEach(SignalProbe::cancel);
      env.get(waiters.get(0).value().release());

      assertThat(env.store.wakeUpSubscribers()).isZero();
    }
  }

  @Nested
  class Cleanup {

    @Test
    @Tag("thorough")
    @Timeout(600)
    void noQueuesRemainAfterMillionKeys() {
      StoreLocker locker = (StoreLocker) env.otherLocker();
      for (int i = 0; i < 1_000_000; i++) {
        String key = "key" + i;
        locker.withLock(key, OPTIONS, lock -> Mono.empty()).subscribe();
      }

      assertThat(locker.queues().size()).isZero();
    }

    @Test
    void cancelledAndTimedOutWaitersLeaveNoState() {
      Lock holder = holdInOtherProcess();
      List<SignalProbe<Lock>> waiters = waiters(500);
      for (int i = 0; i < 500; i++) {
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofMillis(i + 1))));
      }
      Collections.reverse(waiters);
      waiters.forEach(SignalProbe::cancel);
      env.advanceTime(Duration.ofSeconds(1));

      assertThat(env.queueCount()).isZero();
      assertThat(env.store.wakeUpSubscribers()).isZero();
      env.get(holder.release());
      assertThat(env.isIdle()).isTrue();
    }

    @Test
    void queueIsRemovedWhenHolderIsReleasedAsPartOfLargerLock() {
      Lock first = holdLocally();
      SignalProbe<Lock> holder = waiter();
      env.run(first.release());
      LockOptions sameToken = OPTIONS.token(holder.value().token());

      env.get(env.locker.acquire(List.of("a", "b"), sameToken).flatMap(Lock::release));

      assertThat(env.queueCount()).isZero();
    }

    @Test
    void queueIsRemovedAfterLastRelease() {
      Lock holder = holdLocally();
      SignalProbe<Lock> next = waiter();
      env.run(holder.release());
      env.run(next.value().release());

      assertThat(env.queueCount()).isZero();
    }
  }
}
