// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.CLOSE;
import static io.monolock.engine.ScriptedStore.StoreOperation.LEAVE;
import static io.monolock.engine.ScriptedStore.StoreOperation.RELEASE;
import static io.monolock.engine.ScriptedStore.StoreOperation.TRANSFER;
import static io.monolock.engine.ScriptedStore.answerLost;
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
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

@DisplayName("FIFO order across processes")
class FairWaitersTest {

  private static final Duration TTL = Duration.ofSeconds(60);
  private static final Duration TICK = Duration.ofMillis(10);
  private static final LockOptions PLAIN =
      LockOptions.of(TTL)
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)))
          .waitAtMost(Duration.ofSeconds(300));
  private static final Duration WAY = Duration.ofNanos(300_000);
  private static final LockOptions FAIR = PLAIN.fair(true);
  private static final LockOptions SHARED = PLAIN.shared(true);

  private final VirtualLocker v = new VirtualLocker();

  /** Gets no wake-ups but those of a test, and its calls are counted. */
  private final ReactiveLocker here = v.locker;

  private final ReactiveLocker there = v.another();
  private final ReactiveLocker elsewhere = v.another();
  private final List<SignalProbe<Lock>> all = new ArrayList<>();

  private SignalProbe<Lock> waiter(ReactiveLocker locker, LockOptions options) {
    SignalProbe<Lock> waiter = v.run(locker.acquire("a", options));
    all.add(waiter);
    v.pass(TICK);
    return waiter;
  }

  private void release(SignalProbe<Lock> holder) {
    assertThat(v.get(holder.value().release())).isTrue();
    v.pass(TICK);
  }

  private static boolean isServed(SignalProbe<Lock> waiter) {
    return !waiter.values.isEmpty();
  }

  private long commands() {
    return v.store.calls().size();
  }

  /** Whatever was granted is given back, and no place is left: a newcomer is served at once. */
  @AfterEach
  void nothingIsLeft() {
    if (v.store.count(CLOSE) > 0) {
      return;
    }
    all.forEach(v::cancel);
    all.forEach(waiter -> waiter.values.forEach(lock -> v.run(lock.release())));
    v.pass(Duration.ofMillis(50));
    SignalProbe<Lock> newcomer = v.run(v.another().tryAcquire("a", FAIR));
    assertThat(newcomer.values).hasSize(1);
    v.get(newcomer.value().release());
    assertThat(v.isFree("a")).isTrue();
    assertThat(v.lines()).isZero();
    assertThat(here.activity()).isEmpty();
  }

  @Test
  void waitersOfSeveralProcessesAreServedInTheOrderOfTheirArrival() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    List<SignalProbe<Lock>> waiters = new ArrayList<>();
    List<ReactiveLocker> lockers = List.of(v.another(), there, elsewhere);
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
  void thePlaceOfOneThatHasLeftKeepsNoOlderWaiterFromAFreeKey() {
    Lock other = v.get(elsewhere.acquire("b", PLAIN));
    SignalProbe<Lock> gone = waiterForBoth();
    SignalProbe<Lock> alone = waiter(there, FAIR);
    SignalProbe<Lock> next = waiterForBoth(); // in line behind the first one
    v.pass(Duration.ofSeconds(1)); // they were refused together
    assertThat(alone.isPending()).isTrue();

    v.cancel(gone);
    v.pass(TICK.multipliedBy(2));

    assertThat(isServed(alone)).isTrue();
    release(alone);
    v.cancel(next);
    v.get(other.release());
  }

  private SignalProbe<Lock> waiterForBoth() {
    SignalProbe<Lock> waiter = v.run(here.acquire(List.of("a", "b"), FAIR));
    v.pass(TICK.multipliedBy(2));
    return waiter;
  }

  @Test
  void aPermitThatIsHandedOverToOneThatGotItMeanwhileLeavesNoPlace() {
    LockOptions permits = PLAIN.permits(3);
    SignalProbe<Lock> first = waiter(here, permits);
    HeldBack acquired = HeldBack.answer();
    v.store.next(ACQUIRE, acquired);
    SignalProbe<Lock> second = waiter(here, permits);
    HeldBack transfer = HeldBack.call();
    v.store.next(TRANSFER, transfer);
    v.run(first.value().release());
    SignalProbe<Lock> alone = waiter(there, FAIR);

    acquired.letThrough();
    v.pass(TICK);
    transfer.letThrough();
    v.pass(TICK);
    release(second);
    release(alone);
  }

  @Test
  void twoPermitsThatAreHandedOverToOneWaiterLeaveNoPlace() {
    LockOptions permits = PLAIN.permits(2);
    SignalProbe<Lock> first = waiter(here, permits);
    SignalProbe<Lock> second = waiter(here, permits);
    SignalProbe<Lock> waiter = waiter(here, permits);
    HeldBack transfer = HeldBack.call();
    v.store.next(TRANSFER, transfer);
    v.run(first.value().release());
    v.run(second.value().release());
    assertThat(v.store.count(TRANSFER)).isEqualTo(2);
    assertThat(isServed(waiter)).isTrue();
    SignalProbe<Lock> another = waiter(there, PLAIN.permits(3));
    assertThat(isServed(another)).isTrue();

    transfer.letThrough();
    v.pass(TICK);
    release(waiter);
    release(another);
  }

  @Test
  void permitsAreGrantedInTheOrderOfArrivalToo() {
    LockOptions permits = PLAIN.permits(2);
    SignalProbe<Lock> first = waiter(there, permits);
    SignalProbe<Lock> second = waiter(there, permits);
    SignalProbe<Lock> third = waiter(elsewhere, permits);
    SignalProbe<Lock> fourth = waiter(there, permits);
    release(second);
    assertThat(isServed(third)).isTrue();
    assertThat(isServed(fourth)).isFalse();
    release(first);
    assertThat(isServed(fourth)).isTrue();
  }

  /** A caller of one of the lockers, and when it came and was served. */
  private final class Caller {
    private final Duration came = now();
    private Duration served;

    Caller(ReactiveLocker locker, LockOptions options, Duration hold) {
      locker
          .withLock(
              "a",
              options,
              lock -> {
                served = now();
                return Mono.delay(hold, v.time);
              })
          .subscribe();
    }

    private Duration now() {
      return Duration.ofNanos(v.time.now(TimeUnit.NANOSECONDS));
    }
  }

  static List<LockOptions> ordered() {
    return List.of(FAIR, PLAIN.permits(3), FAIR.fenced(true));
  }

  /**
   * A grant says that no other process waits, though one is just about to take a place there, and
   * the lease is passed on for a while.
   */
  @ParameterizedTest
  @MethodSource("ordered")
  void noCallerIsServedAfterOneThatCameMuchLater(LockOptions options) {
    Random random = new Random(7);
    List<ReactiveLocker> lockers = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      LockStore distant = new DistantStore(v.memory, WAY, v.time);
      lockers.add(ReactiveLocker.builder(distant).timer(v.time).publishOn(v.time).build());
    }
    List<Caller> callers = new ArrayList<>();
    for (int i = 0; i < 600; i++) {
      Duration hold = Duration.ofMillis(random.nextInt(8));
      callers.add(new Caller(lockers.get(random.nextInt(5)), options, hold));
      v.pass(Duration.ofMillis(random.nextInt(5)));
    }
    v.pass(Duration.ofSeconds(60));

    assertThat(callers).allMatch(caller -> caller.served != null);
    callers.sort(Comparator.comparing(caller -> caller.served));
    Duration latest = Duration.ZERO;
    for (Caller caller : callers) {
      assertThat(latest.minus(caller.came)).isLessThanOrEqualTo(Duration.ofMillis(10));
      latest = latest.compareTo(caller.came) < 0 ? caller.came : latest;
    }
  }

  @Test
  void permitsAreInUseThoughTheStoreIsFarAway() {
    LockStore distant = new DistantStore(v.memory, Duration.ofMillis(2), v.time);
    ReactiveLocker locker = ReactiveLocker.builder(distant).timer(v.time).publishOn(v.time).build();
    AtomicInteger served = new AtomicInteger();
    Mono<Long> work = Mono.delay(Duration.ofMillis(5), v.time);
    for (int i = 0; i < 200; i++) {
      v.run(
          locker
              .withLock("a", PLAIN.permits(50), work)
              .doOnNext(any -> served.incrementAndGet())
              .repeat(() -> served.get() < 4_000));
    }
    v.pass(Duration.ofSeconds(1));
    assertThat(served).as("of 10,000 if there were no way").hasValueGreaterThanOrEqualTo(4_000);
  }

  // with how many commands

  @Test
  void uncontendedFairLockNeedsTwoCommands() {
    SignalProbe<Lock> holder = waiter(here, FAIR);
    release(holder);
    assertThat(v.store.calls()).containsExactly(ACQUIRE, RELEASE);
  }

  @Test
  void aLeaseIsPassedOnWithoutACommandToThoseThatHadJoinedWhenItWasAskedFor() {
    SignalProbe<Lock> holder = waiter(here, FAIR);
    SignalProbe<Lock> second = waiter(here, FAIR);
    SignalProbe<Lock> third = waiter(here, FAIR);
    SignalProbe<Lock> fourth = waiter(here, FAIR);
    long before = commands();

    v.get(holder.value().release());
    assertThat(v.store.count(TRANSFER)).isOne();
    v.get(second.value().release());
    v.get(third.value().release());

    assertThat(isServed(fourth)).isTrue();
    assertThat(commands() - before).isOne();
  }

  @Test
  void aLeaseIsNotPassedOnWhileAnotherProcessWaits() {
    SignalProbe<Lock> holder = waiter(here, FAIR);
    SignalProbe<Lock> second = waiter(here, FAIR);
    SignalProbe<Lock> other = waiter(there, FAIR);
    SignalProbe<Lock> third = waiter(here, FAIR);

    v.get(holder.value().release());
    assertThat(isServed(second)).isTrue();
    v.get(second.value().release());
    v.pass(TICK);

    assertThat(isServed(other)).isTrue();
    assertThat(isServed(third)).isFalse();
    release(other);
    v.pass(Duration.ofSeconds(1));
    assertThat(isServed(third)).isTrue();
  }

  @Test
  void whatAnOlderWaiterWasGrantedTwiceDoesNotGoToOneThatCameAfterAnotherProcess() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    SignalProbe<Lock> oldest = waiter(here, FAIR);
    SignalProbe<Lock> other = waiter(elsewhere, FAIR);
    SignalProbe<Lock> youngest = waiter(here, FAIR);
    HeldBack repeated = HeldBack.answer();
    v.store.next(ACQUIRE, answerLost(), repeated);
    v.get(holder.value().release());
    v.store.wakeUp("a");
    v.pass(Duration.ofSeconds(2));

    v.cancel(oldest);
    repeated.letThrough();
    v.pass(TICK);

    assertThat(isServed(youngest)).isFalse();
    assertThat(isServed(other)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 10})
  void waiterFurtherBackAttemptsLessOften(int heldFor) {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    List<SignalProbe<Lock>> before = new ArrayList<>();
    for (int i = 0; i < 32; i++) {
      before.add(waiter(v.another(), FAIR));
    }
    SignalProbe<Lock> last = waiter(here, FAIR);
    long asked = v.store.count(ACQUIRE);
    v.get(holder.value().release());
    for (SignalProbe<Lock> one : before) {
      for (int i = 0; i < 20 && !isServed(one); i++) {
        v.pass(Duration.ofMillis(1));
        v.store.wakeUp("a");
      }
      for (int i = 0; i < heldFor; i++) {
        v.pass(Duration.ofMillis(1));
        v.store.wakeUp("a");
      }
      v.get(one.value().release());
    }
    v.pass(TICK);
    assertThat(v.store.count(ACQUIRE) - asked).isLessThan(20 + heldFor);
    v.store.wakeUp("a");
    v.pass(TICK);
    assertThat(isServed(last)).isTrue();
  }

  // places

  @Test
  void aWaiterAsksOftenEnoughToKeepItsPlace() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    SignalProbe<Lock> waiter = waiter(here, FAIR);
    v.pass(Duration.ofSeconds(20));
    assertThat(v.store.count(ACQUIRE)).isBetween(20L, 25L);
    v.get(holder.value().release());
    SignalProbe<Lock> newcomer = v.run(v.another().tryAcquire("a", FAIR));
    assertThat(newcomer.values).isEmpty();
    v.pass(Duration.ofSeconds(1));
    assertThat(isServed(waiter)).isTrue();
  }

  @Test
  void aWaiterThatGivesUpLeavesItsPlace() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    SignalProbe<Lock> cancelled = waiter(here, FAIR);
    SignalProbe<Lock> late = waiter(here, FAIR.waitAtMost(Duration.ofSeconds(1)));
    v.cancel(cancelled);
    assertThat(v.store.count(LEAVE)).isZero();
    v.pass(Duration.ofSeconds(1));
    assertThat(late.error).isNotNull();
    assertThat(v.store.count(LEAVE)).isOne();
    release(holder);
    assertThat(isServed(waiter(there, FAIR))).isTrue();
  }

  @Test
  void aPlaceIsLeftOnlyAfterTheLastAttemptIsAnswered() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    SignalProbe<Lock> waiter = waiter(here, FAIR);
    ScriptedStore.HeldBack attempt = ScriptedStore.HeldBack.call();
    v.store.next(ACQUIRE, attempt);
    v.pass(Duration.ofSeconds(1));
    v.cancel(waiter);
    assertThat(v.store.count(LEAVE)).isZero();
    attempt.letThrough();
    v.pass(TICK);
    assertThat(v.store.count(LEAVE)).isOne();
    release(holder);
  }

  @Test
  void aLockerThatClosesLeavesItsPlacesFirst() {
    SignalProbe<Lock> holder = waiter(there, FAIR);
    SignalProbe<Lock> waiter = waiter(here, FAIR);
    v.pass(Duration.ofSeconds(1));
    v.run(here.close());
    v.pass(Duration.ofSeconds(1));
    assertThat(waiter.error).isNotNull();
    assertThat(v.store.calls()).endsWith(LEAVE, CLOSE);
    all.clear();
  }

  // between kinds

  @Test
  void anExclusiveWaiterClosesTheDoorToNewReadersOfAllProcesses() {
    SignalProbe<Lock> reader = waiter(there, SHARED);
    SignalProbe<Lock> writer = waiter(elsewhere, PLAIN);
    SignalProbe<Lock> late = waiter(there, SHARED);
    assertThat(isServed(late)).isFalse();
    release(reader);
    assertThat(isServed(writer)).isTrue();
    assertThat(isServed(late)).isFalse();
    release(writer);
    assertThat(isServed(late)).isTrue();
  }

  @Test
  void anExclusiveWaiterThatMayNotStandInTheQueueWaitsWithoutIt() {
    SignalProbe<Lock> reader = waiter(there, SHARED);
    v.store.next(ACQUIRE, ScriptedStore.works(), ScriptedStore.fails(Reason.PERMISSION, false));
    SignalProbe<Lock> writer = waiter(here, PLAIN);
    v.pass(Duration.ofSeconds(2));
    assertThat(writer.isPending()).isTrue();
    release(reader);
    v.store.wakeUp("a");
    v.pass(TICK);
    assertThat(isServed(writer)).isTrue();
  }

  @Test
  void anExclusiveWaiterThatIsRefusedForGoodLeavesTheDoorOpen() {
    SignalProbe<Lock> reader = waiter(there, SHARED);
    SignalProbe<Lock> writer = waiter(here, PLAIN);
    v.pass(Duration.ofSeconds(1));
    assertThat(isServed(waiter(elsewhere, SHARED.waitAtMost(Duration.ZERO)))).isFalse();
    v.store.always(ACQUIRE, ScriptedStore.fails(Reason.MISUSE, false));
    v.pass(Duration.ofSeconds(1));
    assertThat(writer.error).isNotNull();
    v.store.heal(ACQUIRE);
    assertThat(isServed(waiter(elsewhere, SHARED.waitAtMost(Duration.ZERO)))).isTrue();
    release(reader);
  }

  @Test
  void oneThatDoesNotAskFairlyGetsItsTurnBesideALineThatDoes() {
    v.store.always(ACQUIRE, ScriptedStore.answersAfter(Duration.ofNanos(100_000), v.time));
    List<SignalProbe<Lock>> line = new ArrayList<>();
    for (int i = 0; i < 400; i++) {
      line.add(v.run(here.acquire("a", FAIR)));
    }
    all.addAll(line);
    SignalProbe<Lock> other = v.run(there.acquire("a", PLAIN));
    all.add(other);
    int served = 0;
    for (SignalProbe<Lock> one : line) {
      for (int i = 0; i < 50 && !isServed(one) && !isServed(other); i++) {
        v.pass(Duration.ofMillis(1));
      }
      if (isServed(other)) {
        break;
      }
      served++;
      v.pass(Duration.ofMillis(1));
      v.run(one.value().release());
    }
    assertThat(isServed(other)).isTrue();
    assertThat(served).isLessThan(300);
  }

  @Test
  void oneThatDoesNotAskFairlyGetsItsTurnBesideTwoThatTakeTurns() {
    SignalProbe<Lock> holder = waiter(here, FAIR);
    SignalProbe<Lock> other = waiter(there, PLAIN);
    for (int i = 0; i < 200 && !isServed(other); i++) {
      SignalProbe<Lock> next = v.run(here.acquire("a", FAIR));
      all.add(next);
      v.pass(Duration.ofMillis(2));
      v.run(holder.value().release());
      v.pass(Duration.ofMillis(1));
      holder = next;
    }
    assertThat(isServed(other)).isTrue();
  }
}
