// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** Checks which callers may overtake a waiter of the same locker, and how often. */
@Tag("thorough")
class StarvationTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  /** Longer than a locker yields when it has seen no contention from other processes. */
  private static final Duration YIELD_TIME = Duration.ofMillis(5);

  private VirtualLocker env = new VirtualLocker();

  private SignalProbe<Lock> acquire() {
    return env.run(env.locker.acquire("a", OPTIONS));
  }

  @Test
  void tryAcquireDoesNotOvertakeWaiterWhileLockerYields() {
    env = new VirtualLocker(builder -> builder.turn(Duration.ZERO));
    Lock first = acquire().value();
    SignalProbe<Lock> second = acquire();
    SignalProbe<Lock> waiter = acquire();
    env.run(first.release());
    env.advanceTime(YIELD_TIME);
    env.run(second.value().release());
    assertThat(env.isFree("a")).as("left to other processes").isTrue();
    long sent = env.store.count(ACQUIRE);

    assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).values).isEmpty();
    assertThat(env.store.count(ACQUIRE)).isEqualTo(sent);
    env.advanceTime(YIELD_TIME);
    assertThat(waiter.values).hasSize(1);
  }

  @Test
  void tryAcquireDoesNotOvertakeWaiterBehindLocalHolder() {
    Lock first = acquire().value();
    SignalProbe<Lock> second = acquire();
    SignalProbe<Lock> waiter = acquire();
    env.run(first.release());
    assertThat(second.values).hasSize(1);

    assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).values).isEmpty();
    assertThat(waiter.isPending()).isTrue();
  }

  @Test
  void busyKeyDoesNotStarveMultiKeyWaiter() {
    assertIsNotStarved(List.of("a", "b"), OPTIONS);
  }

  @Test
  void busyKeyDoesNotStarveWaiterWithCallerSuppliedToken() {
    assertIsNotStarved(List.of("a"), OPTIONS.token("y".repeat(22)));
  }

  @Test
  void queuedCallersDoNotStarveWaiterWithSlowFirstAttempt() {
    assertIsNotStarved(List.of("a", "b"), OPTIONS, Duration.ofMillis(200));
    env = new VirtualLocker();
    assertIsNotStarved(List.of("a"), OPTIONS.token("y".repeat(22)), Duration.ofMillis(200));
  }

  @Test
  void newCallersOvertakeAtMostEightTimesWhileAttemptIsInFlight() {
    Lock elsewhere = env.get(env.otherLocker().tryAcquire("a", OPTIONS));
    HeldBack reply = HeldBack.reply();
    env.store.next(ACQUIRE, reply);
    SignalProbe<Lock> waiter = env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));
    int served = 0;
    SignalProbe<Lock> other = env.run(env.locker.acquire("b", OPTIONS));
    while (!other.values.isEmpty() && served < 100) {
      served++;
      env.run(other.value().release());
      other = env.run(env.locker.acquire("b", OPTIONS));
    }
    assertThat(served).as("times overtaken").isEqualTo(8);

    env.get(elsewhere.release());
    reply.letThrough();
    env.advanceTime(Duration.ofSeconds(2));
    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void writerIsNotStarvedByMultiKeyReadersThatNeverWait() {
    Lock elsewhere = env.get(env.otherLocker().tryAcquire("a", OPTIONS.shared(true)));
    SignalProbe<Lock> waiter = acquire();
    int served = 0;
    SignalProbe<Lock> reader = acquireShared();
    while (!reader.values.isEmpty() && served < 100) {
      served++;
      env.run(reader.value().release());
      env.advanceTime(Duration.ofMillis(1));
      reader = acquireShared();
    }
    assertThat(served).as("times overtaken").isBetween(1, 8);

    env.get(elsewhere.release());
    env.store.wakeUp("a");
    env.advanceTime(Duration.ofMillis(10));
    env.run(waiter.value().release());
    env.advanceTime(Duration.ofMillis(10));
    assertThat(reader.value().isValid()).isTrue();
  }

  @Test
  void freeKeyIsNotReservedForWaiterThatLacksAnotherKey() {
    Lock other = env.get(env.locker.acquire("b", OPTIONS));
    SignalProbe<Boolean> waiter =
        env.run(env.locker.acquire(List.of("a", "b"), OPTIONS).flatMap(Lock::release));
    for (int i = 0; i < 30; i++) {
      SignalProbe<Lock> nested = acquire();
      env.advanceTime(Duration.ofMillis(1));
      env.get(nested.value().release());
    }
    env.get(other.release());
    assertThat(waiter.values).containsExactly(true);
  }

  @Test
  void holderThatBlocksStarvedWaiterCanAcquireItsOtherKey() {
    Lock elsewhere = env.get(env.otherLocker().tryAcquire("b", OPTIONS));
    LockOptions longWait = OPTIONS.waitAtMost(Duration.ofMinutes(1));
    SignalProbe<Lock> waiter = env.run(env.locker.acquire(List.of("a", "b"), longWait));
    env.get(elsewhere.release());
    Lock younger = env.get(env.locker.acquire("b", OPTIONS));
    for (int i = 0; i < 20; i++) {
      SignalProbe<Lock> nested = acquire();
      env.advanceTime(Duration.ofSeconds(1));
      env.get(nested.value().release());
    }
    env.get(younger.release());
    env.advanceTime(Duration.ofMillis(1));
    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void callersWithCommonKeySendBoundedNumberOfAttempts() {
    AtomicInteger attempts = new AtomicInteger();
    LockStore counted =
        new DelegatingLockStore(env.memory) { // keeps the in-memory store's wake-ups
          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            attempts.incrementAndGet();
            return super.acquire(request);
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(counted).timer(env.time).publishOn(env.time).build();
    int callers = 300;
    List<SignalProbe<Long>> all = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      Mono<Long> work = Mono.delay(Duration.ofMillis(1), env.time);
      all.add(env.run(locker.withLock(List.of("shared by all", "own " + i), OPTIONS, work)));
    }
    env.advanceTime(Duration.ofSeconds(3));

    assertThat(all).allSatisfy(caller -> assertThat(caller.values).hasSize(1));
    assertThat(attempts).hasValueLessThan(20 * callers);
  }

  @Test
  void manyCallersWithOverlappingKeysAreServedWithoutPauses() {
    Random random = new Random(1);
    AtomicInteger served = new AtomicInteger();
    Mono<Long> work = Mono.delay(Duration.ofMillis(1), env.time);
    for (int i = 0; i < 500; i++) {
      List<String> keys = random.ints(0, 20).distinct().limit(3).mapToObj(k -> "key " + k).toList();
      env.run(env.locker.withLock(keys, OPTIONS, work).doOnNext(any -> served.incrementAndGet()));
    }
    env.advanceTime(Duration.ofMillis(300));
    assertThat(served).as("callers served within twice the optimal time").hasValue(500);
    assertThat(env.store.count(ACQUIRE)).isLessThan(3 * 500);
  }

  @Test
  void callerSuppliedTokenReentersWithoutLimitDespiteWaiter() {
    LockOptions ours = OPTIONS.token("y".repeat(22));
    Lock first = env.get(env.locker.acquire("a", ours));
    SignalProbe<Lock> waiter = acquire();
    for (int i = 0; i < 20; i++) {
      assertThat(env.run(env.locker.acquire("a", ours)).values).hasSize(1);
      assertThat(env.run(env.locker.tryAcquire("a", ours)).values).hasSize(1);
    }
    env.get(first.release());
    env.advanceTime(Duration.ofMillis(1));
    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void starvedWaiterStopsReservingKeyOnceServed() {
    Lock elsewhere = env.get(env.otherLocker().tryAcquire("a", OPTIONS));
    HeldBack reply = HeldBack.reply();
    env.store.next(ACQUIRE, reply);
    SignalProbe<Lock> waiter = acquire();
    env.get(elsewhere.release());
    SignalProbe<Lock> other = env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));
    for (int i = 0; i < 20 && !other.values.isEmpty(); i++) {
      env.run(other.value().release());
      other = env.run(env.locker.acquire(List.of("a", "b"), OPTIONS));
    }
    assertThat(other.isPending()).isTrue();
    env.cancel(other);
    reply.letThrough();
    env.advanceTime(Duration.ofMillis(10));
    env.get(waiter.value().release());

    assertThat(env.run(env.locker.tryAcquire("a", OPTIONS)).values).hasSize(1);
  }

  private SignalProbe<Lock> acquireShared() {
    return env.run(env.locker.acquire(List.of("a", "b"), OPTIONS.shared(true)));
  }

  private void assertIsNotStarved(Collection<String> keys, LockOptions options) {
    assertIsNotStarved(keys, options, Duration.ZERO);
  }

  /**
   * Asserts that only the callers already waiting, and at most eight more, go first.
   *
   * @param firstReplyDelay how long the first attempt takes
   */
  private void assertIsNotStarved(
      Collection<String> keys, LockOptions options, Duration firstReplyDelay) {
    AtomicInteger served = new AtomicInteger();
    Mono<Long> work = Mono.delay(Duration.ofMillis(1), env.time);
    for (int i = 0; i < 16; i++) {
      env.run(
          env.locker
              .withLock("a", OPTIONS, lock -> work)
              .doOnNext(any -> served.incrementAndGet())
              .repeat());
    }
    env.advanceTime(Duration.ofMillis(500));
    assertThat(served).hasValueGreaterThan(100);

    int before = served.get();
    AtomicInteger overtaken = new AtomicInteger();
    HeldBack reply = HeldBack.reply();
    env.store.next(ACQUIRE, reply);
    SignalProbe<Boolean> waiter =
        env.run(
            env.locker
                .acquire(keys, options)
                .doOnNext(any -> overtaken.set(served.get() - before))
                .flatMap(Lock::release));
    env.advanceTime(firstReplyDelay);
    reply.letThrough();
    env.advanceTime(Duration.ofSeconds(9));
    assertThat(waiter.values).as("served in 9 s").containsExactly(true);
    assertThat(overtaken).as("times overtaken").hasValueLessThanOrEqualTo(16 + 8);
  }
}
