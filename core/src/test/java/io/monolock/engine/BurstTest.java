// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static io.monolock.engine.ScriptedStore.StoreOperation.EXTEND;
import static io.monolock.store.StoreProblem.Reason.UNAVAILABLE;
import static io.monolock.store.StoreProblem.Reason.UNKNOWN_OUTCOME;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore.CallOutcome;
import io.monolock.engine.ScriptedStore.HeldBack;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Acquisitions of many different keys at once do not flood the store. */
class BurstTest {

  private static final int FIRST_WINDOW = 32;
  private static final int WINDOW = 1_024;
  private static final Duration UNTIL_WIDEST = Duration.ofMillis(300);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  private final VirtualLocker env = new VirtualLocker();

  private List<SignalProbe<Lock>> burst(String prefix, int size) {
    return IntStream.range(0, size)
        .mapToObj(i -> env.run(env.locker.acquire(prefix + i, OPTIONS)))
        .toList();
  }

  @Test
  void attemptsBeyondWindowAreSentAsRepliesArrive() {
    HeldBack replies = HeldBack.reply();
    env.store.always(ACQUIRE, replies);
    List<SignalProbe<Lock>> callers = burst("key", WINDOW + 200);
    assertThat(env.store.count(ACQUIRE)).isEqualTo(FIRST_WINDOW);
    env.advanceTime(Duration.ofSeconds(1));
    assertThat(env.store.count(ACQUIRE)).isEqualTo(WINDOW);

    replies.letThrough();
    env.advanceTime(Duration.ZERO);

    assertThat(callers).allMatch(caller -> caller.value().isValid());
  }

  @Test
  void loopingCallersDoNotOvertakeParkedCaller() {
    VirtualLocker busy = new VirtualLocker(builder -> builder.publishOn(Schedulers.immediate()));
    busy.store.always(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(100), busy.time));
    for (int i = 0; i < WINDOW; i++) {
      busy.run(busy.locker.withLock("key" + i, OPTIONS, Mono.empty()).repeat());
    }
    SignalProbe<Lock> parked = busy.run(busy.locker.acquire("a", OPTIONS));

    busy.advanceTime(Duration.ofSeconds(1));

    assertThat(parked.values).hasSize(1);
  }

  @Test
  void callersParkedDuringOutageCountAsWaiters() {
    VirtualLocker limited = new VirtualLocker(builder -> builder.maxWaiters(10));
    limited.store.always(ACQUIRE, ScriptedStore.neverReplies());
    for (int i = 0; i < 2 * WINDOW; i++) {
      limited.run(limited.locker.acquire("key" + i, OPTIONS));
    }
    limited.advanceTime(Duration.ofSeconds(3));

    SignalProbe<Lock> late = limited.run(limited.locker.acquire("a", OPTIONS));

    assertThat(late.error(LockStoreException.class).isLimitExceeded()).isTrue();
  }

  @Test
  void callerParkedDuringOutageDoesNotMakeItsKeyBusy() {
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());
    burst("key", 4 * WINDOW);
    env.advanceTime(Duration.ofSeconds(3));
    env.run(env.locker.acquire("a", OPTIONS));

    SignalProbe<Lock> single = env.run(env.locker.tryAcquire("a", OPTIONS));
    env.advanceTime(Duration.ofSeconds(5));

    assertThat(single.error).isInstanceOf(LockStoreException.class);
  }

  @Test
  void unresponsiveNodeDoesNotBlockOtherKeys() {
    for (String prefix : List.of("a", "b")) {
      env.store.always(ACQUIRE, ScriptedStore.neverReplies());
      burst(prefix, WINDOW - 1);
      env.advanceTime(UNTIL_WIDEST);
      env.store.heal(ACQUIRE);

      assertThat(env.run(env.locker.acquire(prefix, OPTIONS)).values).hasSize(1);
    }
  }

  @Test
  void fullWindowFailsWaitersButDoesNotDelaySingleAttempts() {
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());
    burst("key", WINDOW);
    env.advanceTime(UNTIL_WIDEST);
    env.store.heal(ACQUIRE);
    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(1))));

    env.advanceTime(Duration.ofSeconds(1));

    assertThat(waiter.error).isInstanceOf(LockStoreException.class);
    assertThat(env.run(env.locker.tryAcquire("b", OPTIONS)).values).hasSize(1);
  }

  /** A server that runs one command at a time. It records how long each has taken, in ms. */
  private CallOutcome oneAtATime(long millisEach, List<Long> durations) {
    return new CallOutcome() {
      private long idleAt;

      @Override
      public <T> Mono<T> of(Mono<T> call) {
        long now = env.time.now(TimeUnit.MILLISECONDS);
        idleAt = Math.max(idleAt, now) + millisEach;
        durations.add(idleAt - now);
        return call.delaySubscription(Duration.ofMillis(idleAt - now), env.time);
      }
    };
  }

  private List<SignalProbe<Lock>> burst(int size, Function<String, Mono<Lock>> call) {
    return IntStream.range(0, size).mapToObj(i -> env.run(call.apply("key" + i))).toList();
  }

  @Test
  void slowStoreIsKeptBusyWithoutABacklog() {
    List<Long> durations = new ArrayList<>();
    env.store.always(ACQUIRE, oneAtATime(2, durations));

    List<SignalProbe<Lock>> callers = burst("key", 2_000);
    env.advanceTime(Duration.ofMillis(4_100));

    assertThat(callers).allMatch(caller -> caller.value().isValid());
    assertThat(durations).allMatch(millis -> millis < 250);
  }

  @Test
  void stallDoesNotPassForDistance() {
    List<Long> durations = new ArrayList<>();
    CallOutcome server = oneAtATime(1, durations);
    for (int i = 0; i < 1_000; i++) {
      env.run(server.of(Mono.just("another client's work")));
    }
    env.store.always(ACQUIRE, server);

    burst("key", 4_000);
    env.advanceTime(Duration.ofSeconds(6));

    assertThat(durations.subList(1_000 + 2 * WINDOW, durations.size()))
        .isNotEmpty()
        .allMatch(millis -> millis < 250);
  }

  @Test
  void distantStoreGetsTheWidestWindow() {
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(Duration.ofMillis(200), env.time));

    burst("key", 10 * WINDOW);
    env.advanceTime(Duration.ofSeconds(2));
    long before = env.store.count(ACQUIRE);
    env.advanceTime(Duration.ofMillis(600));

    assertThat(env.store.count(ACQUIRE) - before).isEqualTo(3 * WINDOW);
  }

  @Test
  void singleAttemptsInAnOutageAreThrottledAndEndInTime() {
    env.store.always(ACQUIRE, ScriptedStore.neverReplies());

    List<SignalProbe<Lock>> callers = burst(4 * WINDOW, key -> env.locker.tryAcquire(key, OPTIONS));
    env.advanceTime(env.locker.commandTimeout().multipliedBy(2));

    assertThat(env.store.count(ACQUIRE)).isLessThanOrEqualTo(3 * WINDOW);
    assertThat(callers).noneMatch(it -> it.error(LockStoreException.class).isLimitExceeded());
  }

  @Test
  void callsThatAnOverloadLeavesUnsentAreNeitherBusyNorAnOutage() {
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));

    List<SignalProbe<Lock>> callers = burst(WINDOW, key -> env.locker.tryAcquire(key, OPTIONS));
    env.advanceTime(env.locker.commandTimeout().multipliedBy(2));

    assertThat(callers.subList(0, 600)).allMatch(caller -> caller.value().isValid());
    assertThat(callers)
        .filteredOn(caller -> caller.values.isEmpty())
        .isNotEmpty()
        .allMatch(caller -> caller.error(LockStoreException.class).isLimitExceeded());
  }

  @Test
  void steadyRefreshesOnADistantStoreLeaveRoomForAttempts() {
    LockOptions options = LockOptions.of(Duration.ofSeconds(3));
    CallOutcome distant = ScriptedStore.repliesAfter(Duration.ofMillis(100), env.time);
    env.store.always(ACQUIRE, distant).always(EXTEND, distant);
    List<SignalProbe<Object>> holders = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      holders.add(env.run(env.locker.withLock("key" + i, options, Mono.never())));
      env.advanceTime(Duration.ofMillis(1));
    }
    env.advanceTime(Duration.ofSeconds(3));

    for (int i = 0; i < 10; i++) {
      SignalProbe<Lock> single = env.run(env.locker.tryAcquire("free" + i, OPTIONS));
      env.advanceTime(Duration.ofMillis(100));
      assertThat(single.value().isValid()).isTrue();
    }
    assertThat(holders).allMatch(SignalProbe::isPending);
  }

  @Test
  void delayedSingleAttemptDoesNotOutlastAnotherInstancesMinimumHold() {
    LockOptions once = OPTIONS.holdAtLeast(Duration.ofSeconds(1));
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));
    burst(400, key -> env.locker.tryAcquire(key, OPTIONS));

    assertThat(env.get(env.otherLocker().tryWithLock("job", once, Mono.just(1)))).isOne();
    SignalProbe<Integer> late = env.run(env.locker.tryWithLock("job", once, Mono.just(2)));
    env.advanceTime(Duration.ofSeconds(4));

    assertThat(late.error(LockStoreException.class).isLimitExceeded()).isTrue();
  }

  @Test
  void lastingOverloadServesCallsAtTheStoresPaceAndRefusesTheRest() {
    LockOptions options = OPTIONS.waitAtMost(Duration.ofSeconds(3));
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));
    List<SignalProbe<Lock>> callers = new ArrayList<>();

    for (int i = 0; i < 4_000; i++) {
      callers.add(env.run(env.locker.acquire("key" + i, options)));
      env.advanceTime(Duration.ofMillis(2));
    }
    env.advanceTime(options.waitAtMost());

    assertThat(callers.subList(3_000, 4_000))
        .filteredOn(caller -> !caller.values.isEmpty())
        .hasSizeGreaterThan(350);
    assertThat(callers)
        .filteredOn(caller -> caller.values.isEmpty())
        .allMatch(caller -> caller.error(LockStoreException.class).isLimitExceeded());
  }

  @Test
  void lastingOverloadAlsoServesKeysWithSeveralCallers() {
    LockOptions options = OPTIONS.waitAtMost(Duration.ofSeconds(3));
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));
    List<SignalProbe<Integer>> callers = new ArrayList<>();

    for (int i = 0; i < 6_000; i++) {
      callers.add(env.run(env.locker.withLock("key" + i, options, Mono.just(1))));
      callers.add(env.run(env.locker.withLock("key" + (i - 250), options, Mono.just(1))));
      env.advanceTime(Duration.ofMillis(2));
    }
    env.advanceTime(options.waitAtMost());

    assertThat(callers.subList(8_000, 10_000))
        .filteredOn(caller -> !caller.values.isEmpty())
        .hasSizeGreaterThan(350);
  }

  @Test
  void overloadIsNotReportedAsLaggingReplicas() {
    CallOutcome server = oneAtATime(5, new ArrayList<>());
    LockStore lagging =
        new DelegatingLockStore(env.memory) {
          @Override
          public boolean areReplicasLagging(LockKeys keys) {
            return true;
          }

          @Override
          public Mono<Grant> acquire(AcquireRequest request) {
            return server.of(super.acquire(request));
          }
        };
    ReactiveLocker locker =
        ReactiveLocker.builder(lagging).timer(env.time).publishOn(env.time).build();
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMillis(500));

    List<SignalProbe<Lock>> callers = burst(300, key -> locker.acquire(key, options));
    env.advanceTime(options.waitAtMost());

    assertThat(callers)
        .filteredOn(caller -> caller.values.isEmpty())
        .isNotEmpty()
        .allMatch(caller -> caller.error(LockStoreException.class).isLimitExceeded());
  }

  @Test
  void delayedAttemptThatIsInFlightAtTheDeadlineIsNoOutage() {
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));
    LockOptions options = OPTIONS.waitAtMost(Duration.ofMillis(500));

    List<SignalProbe<Lock>> callers = burst(300, key -> env.locker.acquire(key, options));
    env.advanceTime(options.waitAtMost());

    assertThat(callers)
        .filteredOn(caller -> caller.values.isEmpty())
        .isNotEmpty()
        .allMatch(caller -> caller.error(LockStoreException.class).isLimitExceeded());
    assertThat(callers.subList(0, (int) env.store.count(ACQUIRE)))
        .filteredOn(caller -> caller.values.isEmpty())
        .isNotEmpty()
        .allMatch(caller -> caller.error(LockStoreException.class).reason() == UNKNOWN_OUTCOME);
    assertThat(callers.get(299).error(LockStoreException.class).reason()).isEqualTo(UNAVAILABLE);
  }

  @Test
  void throttledWaiterForABusyKeyWaitsItsWholeTime() {
    Lock first = env.get(env.locker.acquire("a", OPTIONS));
    env.run(env.locker.acquire("a", OPTIONS));
    env.run(first.release());
    ReactiveLocker other = env.otherLocker();
    burst(3_000, key -> other.acquire(key, OPTIONS));
    burst(3_000, key -> env.locker.acquire(key, OPTIONS.waitAtMost(Duration.ofMinutes(1))));
    env.store.always(ACQUIRE, oneAtATime(5, new ArrayList<>()));
    env.advanceTime(Duration.ofSeconds(3));

    SignalProbe<Lock> waiter =
        env.run(env.locker.acquire("a", OPTIONS.waitAtMost(Duration.ofSeconds(3))));
    env.advanceTime(Duration.ofMillis(2_999));

    assertThat(waiter.isPending()).isTrue();
  }
}
