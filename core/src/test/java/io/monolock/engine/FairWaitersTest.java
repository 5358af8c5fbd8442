// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.CLOSE;
import static io.monolock.engine.ScriptedStore.StoreOperation.LEAVE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.engine.ScriptedStore.replyLost;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** FIFO order across processes. */
class FairWaitersTest {

  private static final Duration TTL = Duration.ofSeconds(60);
  private static final Duration TICK = Duration.ofMillis(10);
  private static final LockOptions PLAIN =
      LockOptions.of(TTL)
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)))
          .waitAtMost(Duration.ofSeconds(300));
  private static final Duration LATENCY = Duration.ofNanos(300_000);
  private static final LockOptions FAIR = PLAIN.fair(true);
  private static final LockOptions SHARED = PLAIN.shared(true);

  private final VirtualLocker env = new VirtualLocker();

  /** Receives only the wake-ups that a test sends. Its store calls are counted. */
  private final ReactiveLocker local = env.locker;

  private final ReactiveLocker remote = env.otherLocker();
  private final ReactiveLocker otherRemote = env.otherLocker();
  private final List<SignalProbe<Lock>> allWaiters = new ArrayList<>();

  private SignalProbe<Lock> waiter(ReactiveLocker locker, LockOptions options) {
    SignalProbe<Lock> waiter = env.run(locker.acquire("a", options));
    allWaiters.add(waiter);
    env.advanceTime(TICK);
    return waiter;
  }

  private void release(SignalProbe<Lock> holder) {
    assertThat(env.get(holder.value().release())).isTrue();
    env.advanceTime(TICK);
  }

  private static boolean isServed(SignalProbe<Lock> waiter) {
    return !waiter.values.isEmpty();
  }

  private long commands() {
    return env.store.calls().size();
  }

  /** Releases all locks and checks that no queue entry remains: a new caller is served at once. */
  @AfterEach
  void assertNothingRemains() {
    if (env.store.count(CLOSE) > 0) {
      return;
    }
    allWaiters.forEach(env::cancel);
    allWaiters.forEach(waiter -> waiter.values.forEach(lock -> env.run(lock.release())));
    env.advanceTime(Duration.ofMillis(50));
    SignalProbe<Lock> newcomer = env.run(env.otherLocker().tryAcquire("a", FAIR));
    assertThat(newcomer.values).hasSize(1);
    env.get(newcomer.value().release());
    assertThat(env.isFree("a")).isTrue();
    assertThat(env.queueCount()).isZero();
    assertThat(local.activity()).isEmpty();
  }

  @Test
  void waitersOfSeveralProcessesAreServedInFifoOrder() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    List<SignalProbe<Lock>> waiters = new ArrayList<>();
    List<ReactiveLocker> lockers = List.of(env.otherLocker(), remote, otherRemote);
    for (int i = 0; i < 30; i++) {
      waiters.add(waiter(lockers.get(i * 7 % 5 % 3), FAIR));
    }
    release(holder);
    for (int i = 0; i < 30; i++) {
      assertThat(waiters.stream().filter(FairWaitersTest::isServed)).hasSize(i + 1);
      release(waiters.get(i));
    }
  }

  @Test
  void entryOfCancelledWaiterDoesNotBlockOlderWaiterOnFreeKey() {
    Lock other = env.get(otherRemote.acquire("b", PLAIN));
    SignalProbe<Lock> cancelled = waiterForBoth();
    SignalProbe<Lock> exclusive = waiter(remote, FAIR);
    SignalProbe<Lock> next = waiterForBoth(); // queued behind the first multi-key waiter
    env.advanceTime(Duration.ofSeconds(1)); // both multi-key waiters have been refused
    assertThat(exclusive.isPending()).isTrue();

    env.cancel(cancelled);
    env.advanceTime(TICK.multipliedBy(2));

    assertThat(isServed(exclusive)).isTrue();
    release(exclusive);
    env.cancel(next);
    env.get(other.release());
  }

  private SignalProbe<Lock> waiterForBoth() {
    SignalProbe<Lock> waiter = env.run(local.acquire(List.of("a", "b"), FAIR));
    env.advanceTime(TICK.multipliedBy(2));
    return waiter;
  }

  @Test
  void permitTransferToWaiterAlreadyGrantedLeavesNoQueueEntry() {
    LockOptions permits = PLAIN.permits(3);
    SignalProbe<Lock> first = waiter(local, permits);
    HeldBack acquired = HeldBack.reply();
    env.store.next(ACQUIRE, acquired);
    SignalProbe<Lock> second = waiter(local, permits);
    HeldBack transfer = HeldBack.call();
    env.store.next(TRANSFER, transfer);
    env.run(first.value().release());
    SignalProbe<Lock> exclusive = waiter(remote, FAIR);

    acquired.letThrough();
    env.advanceTime(TICK);
    transfer.letThrough();
    env.advanceTime(TICK);
    release(second);
    release(exclusive);
  }

  @Test
  void twoPermitTransfersToOneWaiterLeaveNoQueueEntry() {
    LockOptions permits = PLAIN.permits(2);
    SignalProbe<Lock> first = waiter(local, permits);
    SignalProbe<Lock> second = waiter(local, permits);
    SignalProbe<Lock> waiter = waiter(local, permits);
    HeldBack transfer = HeldBack.call();
    env.store.next(TRANSFER, transfer);
    env.run(first.value().release());
    env.run(second.value().release());
    assertThat(env.store.count(TRANSFER)).isEqualTo(2);
    assertThat(isServed(waiter)).isTrue();
    SignalProbe<Lock> remoteHolder = waiter(remote, PLAIN.permits(3));
    assertThat(isServed(remoteHolder)).isTrue();

    transfer.letThrough();
    env.advanceTime(TICK);
    release(waiter);
    release(remoteHolder);
  }

  @Test
  void permitsAreGrantedInFifoOrder() {
    LockOptions permits = PLAIN.permits(2);
    SignalProbe<Lock> first = waiter(remote, permits);
    SignalProbe<Lock> second = waiter(remote, permits);
    SignalProbe<Lock> third = waiter(otherRemote, permits);
    SignalProbe<Lock> fourth = waiter(remote, permits);
    release(second);
    assertThat(isServed(third)).isTrue();
    assertThat(isServed(fourth)).isFalse();
    release(first);
    assertThat(isServed(fourth)).isTrue();
  }

  /** A caller that records when it arrived and when it was served. */
  private final class Caller {
    private final Duration arrived = now();
    private Duration served;

    Caller(ReactiveLocker locker, LockOptions options, Duration hold) {
      locker
          .withLock(
              "a",
              options,
              lock -> {
                served = now();
                return Mono.delay(hold, env.time);
              })
          .subscribe();
    }

    private Duration now() {
      return Duration.ofNanos(env.time.now(TimeUnit.NANOSECONDS));
    }
  }

  static List<LockOptions> fifoModes() {
    return List.of(FAIR, PLAIN.permits(3), FAIR.fenced(true));
  }

  /**
   * Allows 10 ms of reordering: a grant can report no other waiters just before another process
   * joins the store's queue, and local handoffs then continue for a while.
   */
  @ParameterizedTest
  @MethodSource("fifoModes")
  void callerIsNotOvertakenByMuchLaterCaller(LockOptions options) {
    Random random = new Random(7);
    List<ReactiveLocker> lockers = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      LockStore distant = new LatencyStore(env.memory, LATENCY, env.time);
      lockers.add(ReactiveLocker.builder(distant).timer(env.time).publishOn(env.time).build());
    }
    List<Caller> callers = new ArrayList<>();
    for (int i = 0; i < 600; i++) {
      Duration hold = Duration.ofMillis(random.nextInt(8));
      callers.add(new Caller(lockers.get(random.nextInt(5)), options, hold));
      env.advanceTime(Duration.ofMillis(random.nextInt(5)));
    }
    env.advanceTime(Duration.ofSeconds(60));

    assertThat(callers).allMatch(caller -> caller.served != null);
    callers.sort(Comparator.comparing(caller -> caller.served));
    Duration latest = Duration.ZERO;
    for (Caller caller : callers) {
      assertThat(latest.minus(caller.arrived)).isLessThanOrEqualTo(Duration.ofMillis(10));
      latest = latest.compareTo(caller.arrived) < 0 ? caller.arrived : latest;
    }
  }

  @Test
  void permitsStayInUseDespiteStoreLatency() {
    LockStore distant = new LatencyStore(env.memory, Duration.ofMillis(2), env.time);
    ReactiveLocker locker =
        ReactiveLocker.builder(distant).timer(env.time).publishOn(env.time).build();
    AtomicInteger served = new AtomicInteger();
    Mono<Long> work = Mono.delay(Duration.ofMillis(5), env.time);
    for (int i = 0; i < 200; i++) {
      env.run(
          locker
              .withLock("a", PLAIN.permits(50), work)
              .doOnNext(any -> served.incrementAndGet())
              .repeat(() -> served.get() < 4_000));
    }
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(served)
        .as("callers served, of 10,000 without latency")
        .hasValueGreaterThanOrEqualTo(4_000);
  }

  // Command counts

  @Test
  void uncontendedFairLockNeedsTwoCommands() {
    SignalProbe<Lock> holder = waiter(local, FAIR);
    release(holder);
    assertThat(env.store.calls()).containsExactly(ACQUIRE, RELEASE);
  }

  @Test
  void localHandoffServesWaitersQueuedBeforeLeaseWasRequested() {
    SignalProbe<Lock> holder = waiter(local, FAIR);
    SignalProbe<Lock> second = waiter(local, FAIR);
    SignalProbe<Lock> third = waiter(local, FAIR);
    SignalProbe<Lock> fourth = waiter(local, FAIR);
    long before = commands();

    env.get(holder.value().release());
    assertThat(env.store.count(TRANSFER)).isOne();
    env.get(second.value().release());
    env.get(third.value().release());

    assertThat(isServed(fourth)).isTrue();
    assertThat(commands() - before).isOne();
  }

  @Test
  void noLocalHandoffAheadOfWaiterInOtherProcess() {
    SignalProbe<Lock> holder = waiter(local, FAIR);
    SignalProbe<Lock> second = waiter(local, FAIR);
    SignalProbe<Lock> other = waiter(remote, FAIR);
    SignalProbe<Lock> third = waiter(local, FAIR);

    env.get(holder.value().release());
    assertThat(isServed(second)).isTrue();
    env.get(second.value().release());
    env.advanceTime(TICK);

    assertThat(isServed(other)).isTrue();
    assertThat(isServed(third)).isFalse();
    release(other);
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(isServed(third)).isTrue();
  }

  @Test
  void duplicateGrantIsNotReusedAheadOfWaiterInOtherProcess() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    SignalProbe<Lock> oldest = waiter(local, FAIR);
    SignalProbe<Lock> other = waiter(otherRemote, FAIR);
    SignalProbe<Lock> youngest = waiter(local, FAIR);
    HeldBack repeated = HeldBack.reply();
    env.store.next(ACQUIRE, replyLost(), repeated);
    env.get(holder.value().release());
    env.store.wakeUp("a");
    env.advanceTime(Duration.ofSeconds(2));

    env.cancel(oldest);
    repeated.letThrough();
    env.advanceTime(TICK);

    assertThat(isServed(youngest)).isFalse();
    assertThat(isServed(other)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 10})
  void waiterFurtherBackAttemptsLessOften(int heldFor) {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    List<SignalProbe<Lock>> before = new ArrayList<>();
    for (int i = 0; i < 32; i++) {
      before.add(waiter(env.otherLocker(), FAIR));
    }
    SignalProbe<Lock> last = waiter(local, FAIR);
    long attemptsBefore = env.store.count(ACQUIRE);
    env.get(holder.value().release());
    for (SignalProbe<Lock> earlier : before) {
      for (int i = 0; i < 20 && !isServed(earlier); i++) {
        env.advanceTime(Duration.ofMillis(1));
        env.store.wakeUp("a");
      }
      for (int i = 0; i < heldFor; i++) {
        env.advanceTime(Duration.ofMillis(1));
        env.store.wakeUp("a");
      }
      env.get(earlier.value().release());
    }
    env.advanceTime(TICK);
    assertThat(env.store.count(ACQUIRE) - attemptsBefore).isLessThan(20 + heldFor);
    env.store.wakeUp("a");
    env.advanceTime(TICK);
    assertThat(isServed(last)).isTrue();
  }

  // Entries in the store's queue

  @Test
  void waiterAttemptsOftenEnoughToKeepQueueEntry() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    SignalProbe<Lock> waiter = waiter(local, FAIR);
    env.advanceTime(Duration.ofSeconds(20));
    assertThat(env.store.count(ACQUIRE)).isBetween(20L, 25L);
    env.get(holder.value().release());
    SignalProbe<Lock> newcomer = env.run(env.otherLocker().tryAcquire("a", FAIR));
    assertThat(newcomer.values).isEmpty();
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(isServed(waiter)).isTrue();
  }

  @Test
  void queueEntryIsRemovedWhenLastWaiterGivesUp() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    SignalProbe<Lock> cancelled = waiter(local, FAIR);
    SignalProbe<Lock> late = waiter(local, FAIR.waitAtMost(Duration.ofSeconds(1)));
    env.cancel(cancelled);
    assertThat(env.store.count(LEAVE)).isZero();
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(late.error).isNotNull();
    assertThat(env.store.count(LEAVE)).isOne();
    release(holder);
    assertThat(isServed(waiter(remote, FAIR))).isTrue();
  }

  @Test
  void queueEntryIsRemovedOnlyAfterReplyToLastAttempt() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    SignalProbe<Lock> waiter = waiter(local, FAIR);
    ScriptedStore.HeldBack attempt = ScriptedStore.HeldBack.call();
    env.store.next(ACQUIRE, attempt);
    env.advanceTime(Duration.ofSeconds(1));
    env.cancel(waiter);
    assertThat(env.store.count(LEAVE)).isZero();
    attempt.letThrough();
    env.advanceTime(TICK);
    assertThat(env.store.count(LEAVE)).isOne();
    release(holder);
  }

  @Test
  void closeRemovesQueueEntriesBeforeClosingStore() {
    SignalProbe<Lock> holder = waiter(remote, FAIR);
    SignalProbe<Lock> waiter = waiter(local, FAIR);
    env.advanceTime(Duration.ofSeconds(1));
    env.run(local.close());
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(waiter.error).isNotNull();
    assertThat(env.store.calls()).endsWith(LEAVE, CLOSE);
    allWaiters.clear();
  }

  // Mixed lock modes

  @Test
  void waitingWriterBlocksNewReadersInAllProcesses() {
    SignalProbe<Lock> reader = waiter(remote, SHARED);
    SignalProbe<Lock> writer = waiter(otherRemote, PLAIN);
    SignalProbe<Lock> late = waiter(remote, SHARED);
    assertThat(isServed(late)).isFalse();
    release(reader);
    assertThat(isServed(writer)).isTrue();
    assertThat(isServed(late)).isFalse();
    release(writer);
    assertThat(isServed(late)).isTrue();
  }

  @Test
  void writerWithoutQueuePermissionWaitsOutsideStoreQueue() {
    SignalProbe<Lock> reader = waiter(remote, SHARED);
    env.store.next(
        ACQUIRE, ScriptedStore.succeeds(), ScriptedStore.fails(Reason.PERMISSION, false));
    SignalProbe<Lock> writer = waiter(local, PLAIN);
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(writer.isPending()).isTrue();
    release(reader);
    env.store.wakeUp("a");
    env.advanceTime(TICK);
    assertThat(isServed(writer)).isTrue();
  }

  @Test
  void writerThatFailsPermanentlyStopsBlockingReaders() {
    SignalProbe<Lock> reader = waiter(remote, SHARED);
    SignalProbe<Lock> writer = waiter(local, PLAIN);
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(isServed(waiter(otherRemote, SHARED.waitAtMost(Duration.ZERO)))).isFalse();
    env.store.always(ACQUIRE, ScriptedStore.fails(Reason.MISUSE, false));
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(writer.error).isNotNull();
    env.store.heal(ACQUIRE);
    assertThat(isServed(waiter(otherRemote, SHARED.waitAtMost(Duration.ZERO)))).isTrue();
    release(reader);
  }

  @Test
  void defaultWaiterIsNotStarvedByLongFairQueue() {
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofNanos(100_000), env.time));
    List<SignalProbe<Lock>> fairWaiters = new ArrayList<>();
    for (int i = 0; i < 400; i++) {
      fairWaiters.add(env.run(local.acquire("a", FAIR)));
    }
    allWaiters.addAll(fairWaiters);
    SignalProbe<Lock> other = env.run(remote.acquire("a", PLAIN));
    allWaiters.add(other);
    int served = 0;
    for (SignalProbe<Lock> earlier : fairWaiters) {
      for (int i = 0; i < 50 && !isServed(earlier) && !isServed(other); i++) {
        env.advanceTime(Duration.ofMillis(1));
      }
      if (isServed(other)) {
        break;
      }
      served++;
      env.advanceTime(Duration.ofMillis(1));
      env.run(earlier.value().release());
    }
    assertThat(isServed(other)).isTrue();
    assertThat(served).isLessThan(300);
  }

  @Test
  void defaultWaiterIsNotStarvedByTwoAlternatingFairCallers() {
    SignalProbe<Lock> holder = waiter(local, FAIR);
    SignalProbe<Lock> other = waiter(remote, PLAIN);
    for (int i = 0; i < 200 && !isServed(other); i++) {
      SignalProbe<Lock> next = env.run(local.acquire("a", FAIR));
      allWaiters.add(next);
      env.advanceTime(Duration.ofMillis(2));
      env.run(holder.value().release());
      env.advanceTime(Duration.ofMillis(1));
      holder = next;
    }
    assertThat(isServed(other)).isTrue();
  }
}
