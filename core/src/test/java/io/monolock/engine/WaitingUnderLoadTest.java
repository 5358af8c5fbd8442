// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static io.monolock.engine.ScriptedStore.StoreOperation.ACQUIRE;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.InVirtualTime.SignalProbe;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/** Progress and fairness among lockers that compete for one key, in virtual time. */
class WaitingUnderLoadTest {

  private static final LockOptions OPTIONS =
      LockOptions.of(ofSeconds(30))
          .retry(Retry.backoff(Long.MAX_VALUE, ofMillis(50)).maxBackoff(ofSeconds(1)).jitter(0));

  private final VirtualLocker env = new VirtualLocker();

  private ReactiveLocker locker(long oneWayMicros) {
    Duration latency = Duration.ofNanos(oneWayMicros * 1_000);
    return ReactiveLocker.builder(new LatencyStore(env.memory, latency, env.time))
        .timer(env.time)
        .publishOn(env.time)
        .build();
  }

  private Mono<Long> work(long millis) {
    return Mono.delay(ofMillis(millis), env.time);
  }

  /** Makes calls at random times on random lockers, and advances time until the load ends. */
  private void generateLoad(
      int lockers, long oneWayMicros, int perSecond, int seconds, Consumer<ReactiveLocker> call) {
    List<ReactiveLocker> fleet =
        IntStream.range(0, lockers).mapToObj(i -> locker(oneWayMicros)).toList();
    Random random = new Random(1);
    for (int i = 0; i < seconds * perSecond; i++) {
      ReactiveLocker locker = fleet.get(random.nextInt(lockers));
      long delay = random.nextLong(ofSeconds(seconds).toNanos());
      env.time.schedule(() -> call.accept(locker), delay, NANOSECONDS);
    }
    env.advanceTime(ofSeconds(seconds).minusNanos(1));
  }

  @ParameterizedTest
  @CsvSource({
    "1, false, 16, 500",
    "1, true, 16, 500",
    "1, true, 4, 10000",
    "5, false, 8, 500",
    "5, false, 4, 10000"
  })
  void throughputHoldsWhileExcessCallersTimeOut(
      int permits, boolean fair, int lockers, long oneWayMicros) {
    LockOptions options = OPTIONS.permits(permits).fair(fair).waitAtMost(ofSeconds(1));
    int[] served = new int[3];

    generateLoad(
        lockers,
        oneWayMicros,
        permits == 1 ? 400 : 1_000,
        served.length,
        locker ->
            locker
                .withLock("a", options, work(10))
                .subscribe(
                    done -> served[(int) env.time.now(MILLISECONDS) / 1_000]++, timeout -> {}));

    assertThat(served[2]).as(Arrays.toString(served)).isPositive().isGreaterThan(served[0] * 3 / 4);
  }

  @Test
  void permitBacklogClearsAfterExclusiveHold() {
    ReactiveLocker writer = locker(0);
    env.time.schedule(() -> writer.withLock("a", work(500)).subscribe(), 500, MILLISECONDS);
    List<Long> lateWaits = new ArrayList<>();

    generateLoad(
        16,
        10_000,
        150,
        3,
        locker -> {
          long calledAt = env.time.now(MILLISECONDS);
          Mono<Long> body =
              work(20)
                  .doFirst(
                      () -> {
                        if (calledAt > 1_500) {
                          lateWaits.add(env.time.now(MILLISECONDS) - calledAt);
                        }
                      });
          locker.withLock("a", OPTIONS.permits(50), body).subscribe();
        });

    assertThat(lateWaits).hasSizeGreaterThan(150).allMatch(millis -> millis <= 45);
  }

  @Test
  void everyInstanceGetsFairShareOfDefaultLock() {
    int[] served = new int[16];
    for (int i = 0; i < served.length; i++) {
      int instance = i;
      locker(500 + 100 * i)
          .withLock("a", OPTIONS, work(2))
          .repeat()
          .subscribe(done -> served[instance]++, timeout -> {});
    }

    env.advanceTime(ofSeconds(3));

    int even = Arrays.stream(served).sum() / served.length;
    assertThat(Arrays.stream(served).min().orElseThrow()).isPositive().isGreaterThan(even * 3 / 4);
  }

  @ParameterizedTest
  @CsvSource({"1, false, 2", "1, false, 40", "1, true, 5", "2, false, 40", "500, false, 40"})
  void distantInstanceGetsDefaultLockThatAnotherReacquires(
      int callers, boolean singleAttempts, int extraMillis) {
    ReactiveLocker near = locker(100);
    for (int i = 0; i < callers; i++) {
      Mono<Long> once =
          singleAttempts
              ? near.tryWithLock("a", OPTIONS, work(20))
              : near.withLock("a", OPTIONS, work(20));
      once.repeat().subscribe(done -> {}, timeout -> {});
    }
    ReactiveLocker far = locker(100 + 500L * extraMillis);

    for (int i = 0; i < 5; i++) {
      env.advanceTime(ofMillis(333));
      SignalProbe<String> result =
          env.run(far.withLock("a", OPTIONS.waitAtMost(ofMillis(400)), Mono.just("done")));
      env.advanceTime(ofMillis(500));
      assertThat(result.value()).isEqualTo("done");
    }
  }

  /** Returns a locker that has seen notifications work, and so queues for default locks. */
  private ReactiveLocker notifiedLocker() {
    ReactiveLocker locker = locker(100);
    env.run(env.otherLocker().withLock("other", work(5)));
    env.run(locker.withLock("other", work(1)));
    env.advanceTime(ofMillis(20));
    return locker;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void crashedWaitersDelayDefaultLockOnlyBriefly(int crashed) {
    ReactiveLocker locker = notifiedLocker();
    Lock held = env.get(env.otherLocker().acquire("a", OPTIONS));
    LockStore fair = env.memory.in(new Mode(1, true));
    for (int i = 0; i < crashed; i++) {
      Turn turn = new Turn(ofSeconds(1), false);
      env.get(
          fair.acquire(
              new AcquireRequest(LockKeys.of("a"), "%022d".formatted(i), "", OPTIONS.ttl(), false)
                  .withTurn(turn)));
    }
    SignalProbe<Lock> waiter = env.run(locker.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(20));

    env.get(held.release());
    env.advanceTime(ofMillis(100));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(ofMillis(250L * crashed - 100));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void crashedWaiterDelaysLockerOnlyBrieflyAfterItsTimeSlice() {
    ReactiveLocker locker = locker(100);
    env.run(locker.withLock("a", OPTIONS, work(200)));
    env.advanceTime(ofMillis(10));
    Turn turn = new Turn(Duration.ZERO, false);
    LockStore fair = env.memory.in(new Mode(1, true));
    env.get(
        fair.acquire(
            new AcquireRequest(LockKeys.of("a"), "x".repeat(22), "", OPTIONS.ttl(), false)
                .withTurn(turn)));
    env.advanceTime(ofMillis(200));

    SignalProbe<Lock> waiter =
        env.run(locker.acquire("a", OPTIONS.retry(Retry.fixedDelay(1, ofSeconds(60)))));
    env.advanceTime(ofMillis(100));
    assertThat(waiter.isPending()).isTrue();
    env.advanceTime(ofMillis(155));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void nestedDefaultLockDoesNotDeadlockWithFairWaitersForBothKeys() {
    ReactiveLocker locker = notifiedLocker();
    Lock held = env.get(env.otherLocker().acquire("a", OPTIONS));
    env.run(locker.acquire("b", OPTIONS));
    env.advanceTime(ofMillis(1));
    for (int i = 0; i < 2; i++) {
      env.run(env.otherLocker().acquire(List.of("a", "b"), OPTIONS.fair(true)));
    }
    env.advanceTime(ofMillis(20));
    SignalProbe<Lock> inner = env.run(locker.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(20));

    env.get(held.release());
    env.advanceTime(ofMillis(500));

    assertThat(inner.value().isValid()).isTrue();
  }

  @Test
  void cancelledWriterPassesNoDeadlineToNextReader() {
    Lock held = env.get(env.otherLocker().acquire("a", OPTIONS));
    env.run(env.otherLocker().acquire("a", OPTIONS.fair(true)));
    env.advanceTime(ofMillis(20));
    SignalProbe<Lock> writer = env.run(env.locker.acquire("a", OPTIONS));
    env.run(env.locker.acquire("a", OPTIONS.shared(true)));
    for (int i = 0; i < 2; i++) {
      env.store.wakeUp("a");
      env.advanceTime(ofMillis(20));
    }
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(1), env.time));

    env.cancel(writer);
    env.advanceTime(ofSeconds(1));

    assertThat(env.store.count(ACQUIRE)).isLessThan(20);
    assertThat(held.isValid()).isTrue();
  }

  @Test
  void lockersAlternateEvenIfLatencyExceedsYieldTime() {
    int[] served = new int[2];
    for (int i = 0; i < served.length; i++) {
      int instance = i;
      ReactiveLocker locker = locker(15_000);
      for (int caller = 0; caller < 4; caller++) {
        locker.withLock("a", OPTIONS, work(10)).repeat().subscribe(done -> served[instance]++);
      }
    }

    env.advanceTime(ofSeconds(3));

    assertThat(Math.min(served[0], served[1])).isGreaterThan(Math.max(served[0], served[1]) / 2);
  }

  @Test
  void queuedDefaultWaiterBacksOffDuringStoreErrors() {
    env.get(env.otherLocker().acquire("a", OPTIONS));
    env.run(env.locker.acquire("a", OPTIONS));
    for (int i = 0; i < 2; i++) {
      env.store.wakeUp("a");
      env.advanceTime(ofMillis(20));
    }
    env.store.always(ACQUIRE, ScriptedStore.fails(Reason.SERVER_STATE, true));

    env.advanceTime(ofSeconds(5));

    assertThat(env.store.calls()).hasSizeLessThan(50);
  }

  @Test
  void permitWithOtherOptionsIsTransferredToHead() {
    LockOptions permits = OPTIONS.permits(5);
    env.store.next(ACQUIRE, ScriptedStore.HeldBack.call());
    env.store.always(ACQUIRE, ScriptedStore.repliesAfter(ofMillis(1), env.time));
    SignalProbe<Lock> first = env.run(env.locker.acquire("a", permits.metadata("first")));
    SignalProbe<Lock> second = env.run(env.locker.acquire("a", permits.metadata("second")));

    env.advanceTime(ofMillis(100));

    assertThat(List.of(first, second)).noneMatch(SignalProbe::isPending);
    assertThat(env.store.count(ACQUIRE)).isLessThan(5);
  }

  @Test
  void backlogOfCallerSuppliedTokensDoesNotStarveOtherProcess() {
    ReactiveLocker near = locker(100);
    for (int i = 0; i < 100; i++) {
      env.run(near.withLock("a", OPTIONS.token("%022d".formatted(i)), work(20)));
    }
    env.advanceTime(ofMillis(200));

    SignalProbe<Lock> far = env.run(locker(5_000).acquire("a", OPTIONS));
    env.advanceTime(ofMillis(200));

    assertThat(far.value().isValid()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {240, 300, 700, 2_500})
  void distantInstanceIsNotStarvedByLongHolds(int holdMillis) {
    for (int i = 0; i < 3; i++) {
      notifiedLocker()
          .withLock("a", OPTIONS, work(holdMillis))
          .repeat()
          .subscribe(done -> {}, timeout -> {});
    }

    SignalProbe<String> far =
        env.run(locker(10_000).withLock("a", OPTIONS.waitAtMost(ofSeconds(60)), Mono.just("done")));
    env.advanceTime(ofMillis(6L * holdMillis));

    assertThat(far.value()).isEqualTo("done");
  }

  @Test
  void callerSuppliedTokenOvertakesLocalFairMultiKeyWaiter() {
    ReactiveLocker locker = notifiedLocker();
    env.run(locker.acquire("b", OPTIONS));
    env.run(locker.acquire(List.of("a", "b"), OPTIONS.fair(true)));
    env.advanceTime(ofMillis(50));

    SignalProbe<Lock> inner = env.run(locker.acquire("a", OPTIONS.token("x".repeat(22))));
    env.advanceTime(ofMillis(1));

    assertThat(inner.value().isValid()).isTrue();
  }

  @Test
  void fairWaiterIsNotOvertakenWhileItsLockerYields() {
    ReactiveLocker yielding =
        ReactiveLocker.builder(env.memory)
            .timer(env.time)
            .publishOn(env.time)
            .turn(Duration.ZERO)
            .build();
    LockOptions fair = OPTIONS.fair(true);
    List<String> served = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      env.run(yielding.withLock("a", fair, work(5).doOnNext(done -> served.add("earlier"))));
    }
    for (int i = 0; i < 25; i++) {
      env.advanceTime(ofMillis(1));
      env.run(
          env.otherLocker().tryWithLock("a", fair, work(1).doOnNext(done -> served.add("later"))));
    }
    env.advanceTime(ofSeconds(1));

    assertThat(served).startsWith("earlier", "earlier", "earlier");
  }

  @Test
  void lockerMovesToBackOfQueueAfterItsTimeSlice() {
    ReactiveLocker locker = notifiedLocker();
    ReactiveLocker other = notifiedLocker();
    env.run(locker.withLock("a", OPTIONS, work(200)));
    env.advanceTime(ofMillis(10));
    SignalProbe<Lock> local = env.run(locker.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(150));
    SignalProbe<Lock> remote = env.run(other.acquire("a", OPTIONS));

    env.advanceTime(ofMillis(100));

    assertThat(remote.value().isValid()).isTrue();
    assertThat(local.isPending()).isTrue();
  }

  @Test
  void reacquiringWithoutAwaitingReleaseDoesNotStarveWaiter() {
    ReactiveLocker near = locker(100);
    ReactiveLocker far = notifiedLocker();
    SignalProbe<Lock> holder = env.run(near.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(1));
    SignalProbe<Lock> waiter = env.run(far.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(400));

    env.run(holder.value().release());
    env.advanceTime(Duration.ofNanos(1_000));
    env.run(near.acquire("a", OPTIONS));
    env.advanceTime(ofMillis(10));

    assertThat(waiter.value().isValid()).isTrue();
  }

  @Test
  void freePermitsGoToOldestCallersAcrossProcesses() {
    LockOptions permits = OPTIONS.permits(2);
    Lock writer = env.get(env.otherLocker().acquire("a", OPTIONS));
    ReactiveLocker far = locker(2_000);
    List<SignalProbe<Lock>> older =
        List.of(env.run(far.acquire("a", permits)), env.run(far.acquire("a", permits)));
    env.advanceTime(ofMillis(20));
    SignalProbe<Lock> younger = env.run(locker(100).acquire("a", permits));
    env.advanceTime(ofMillis(20));

    env.get(writer.release());
    env.advanceTime(ofMillis(50));

    assertThat(older).noneMatch(SignalProbe::isPending);
    assertThat(younger.isPending()).isTrue();
  }

  @Test
  void readerBehindLocalPermitHandoffAcquiresImmediately() {
    ReactiveLocker locker = locker(100);
    LockOptions permits = OPTIONS.permits(2);
    List.of(1_500, 5, 1_500)
        .forEach(millis -> env.run(locker.withLock("a", permits, work(millis))));
    SignalProbe<Lock> reader = env.run(locker.acquire("a", OPTIONS.shared(true)));

    env.advanceTime(ofMillis(7));

    assertThat(reader.value().isValid()).isTrue();
  }

  @Test
  void singleAttemptGetsFreePermitWhileOtherAttemptsAreInFlight() {
    ReactiveLocker locker = locker(100);
    LockOptions permits = OPTIONS.permits(100);
    for (int i = 0; i < 40; i++) {
      env.run(locker.acquire("a", permits));
    }

    SignalProbe<Lock> attempt = env.run(locker.tryAcquire("a", permits));
    env.advanceTime(ofMillis(1));

    assertThat(attempt.value().isValid()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void spuriousWakeUpsCauseFewAttemptsAndDoNotHideRelease(boolean fair) {
    Lock held = env.get(env.otherLocker().acquire("a", OPTIONS));
    SignalProbe<Lock> waiter =
        env.run(
            env.locker.acquire("a", OPTIONS.fair(fair).retry(Retry.fixedDelay(1, ofSeconds(60)))));
    for (int i = 0; i < 5_000; i++) {
      env.store.wakeUp("a");
      env.advanceTime(ofMillis(1));
    }
    assertThat(env.store.count(ACQUIRE)).isLessThan(64 + 5 * 20);

    env.get(held.release());
    env.store.wakeUp("a");
    env.advanceTime(ofMillis(64));

    assertThat(waiter.value().isValid()).isTrue();
  }
}
