// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.Job.Outcome;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockInfo;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

class JobTest extends InVirtualTime {

  private static final Duration HOUR = ofHours(1);
  private static final Instant NOON = Instant.parse("2030-01-01T12:00:00Z");
  private static final String RECORD = "report##record#monolock-job";
  private static final String PAUSE = "report##pause#monolock-job";

  private final PartlyFailingStore store = new PartlyFailingStore(memory);
  private final ReactiveLocker locker =
      builder(store).defaults(LockOptions.of(ofSeconds(30)).metadata("shop@node 1")).build();
  private final Job first = Job.of(locker, "report");
  private final Job second = Job.of(otherLocker(), "report");

  @BeforeEach
  void useVirtualTime() {
    VirtualTimeScheduler.set(time);
  }

  @AfterEach
  void useRealTime() {
    VirtualTimeScheduler.reset();
  }

  private SignalProbe<String> trigger(Job job, long hour, Mono<String> work) {
    return run(job.runAt(NOON.plus(ofHours(hour)), HOUR, work));
  }

  private boolean runs(Job job, long hour) {
    SignalProbe<String> result = trigger(job, hour, Mono.just("done"));
    assertThat(result.isPending()).isFalse();
    assertThat(result.error).isNull();
    return !result.values.isEmpty();
  }

  private static Mono<String> taking(Duration duration) {
    return Mono.delay(duration).thenReturn("done");
  }

  private Job.Status status() {
    return run(second.status()).value();
  }

  private Job.Run lastRun() {
    return status().lastRun().orElseThrow();
  }

  private Duration ttlOf(String key) {
    return run(memory.inspect(key)).value().remaining().orElseThrow();
  }

  @Test
  void eachScheduledTimeRunsOnceHoweverLateItsTriggerIs() {
    assertThat(runs(first, 0)).isTrue();
    assertThat(isFree("report")).isTrue();
    advanceTime(ofDays(2));

    assertThat(runs(second, 0)).isFalse();
    assertThat(runs(second, 2)).isTrue();
    assertThat(runs(first, 0)).isFalse();
    assertThat(runs(first, 1)).isFalse();
  }

  @Test
  void clockThatWasFarAheadDoesNotStopTheJob() {
    assertThat(runs(first, 0)).isTrue();
    assertThat(runs(second, 1_000)).isTrue();

    assertThat(runs(first, 1)).isTrue();
    assertThat(runs(second, 1)).isFalse();
    assertThat(runs(first, 1_000)).isFalse();
    assertThat(runs(second, 1_004)).isTrue();
    assertThat(runs(first, 2)).isTrue();
  }

  @Test
  void firstRunFromSuchAClockDoesNotStopTheJobEither() {
    assertThat(runs(second, 1_000)).isTrue();

    assertThat(runs(first, 0)).isTrue();
  }

  @Test
  void eachWriteSortsAfterTheOneBefore() {
    List<String> values = new ArrayList<>();
    for (int write = 0; write < 12; write++) {
      run(write % 2 == 0 ? first.pause() : second.resume());
      values.add(run(memory.inspect(PAUSE)).value().metadata().orElseThrow());
    }

    assertThat(values).isSorted().doesNotHaveDuplicates();
  }

  @Test
  void triggerDuringARunIsSkippedAtOnce() {
    SignalProbe<String> running = trigger(first, 0, taking(ofMinutes(90)));
    advanceTime(HOUR);

    assertThat(runs(second, 1)).isFalse();
    assertThat(runs(first, 1)).isFalse();
    assertThat(status().running()).isTrue();
    assertThat(lastRun().outcome()).isEqualTo(Outcome.RUNNING);
    advanceTime(HOUR);
    assertThat(running.value()).isEqualTo("done");
  }

  @Test
  void triggerWaitsForAnotherHolderAndKeepsItsOccurrenceIfItGivesUp() {
    Lock holder = run(otherLocker().acquire("report", HOUR)).value();
    SignalProbe<String> tooEarly = trigger(first, 0, Mono.just("done"));
    advanceTime(ofSeconds(11));
    assertThat(tooEarly.error).isInstanceOf(LockNotAcquiredException.class);

    SignalProbe<String> waiting = trigger(second, 0, Mono.just("done"));
    run(holder.release());
    advanceTime(ofSeconds(2));

    assertThat(waiting.value()).isEqualTo("done");
  }

  @Test
  void waitingTriggerDoesNotMakeOthersSkip() {
    Lock holder = run(otherLocker().acquire("report", HOUR)).value();
    SignalProbe<String> leaving = trigger(first, 0, Mono.just("done"));
    SignalProbe<String> staying = trigger(second, 0, Mono.just("done"));
    advanceTime(ofSeconds(1));

    cancel(leaving);
    run(holder.release());
    advanceTime(ofSeconds(2));

    assertThat(staying.value()).isEqualTo("done");
  }

  @Test
  void triggerThatMayNotWaitDoesNotTakeALockThatIsReleasedLater() {
    Lock holder = run(otherLocker().acquire("report", HOUR)).value();
    LockOptions noWait = locker.defaults().waitAtMost(Duration.ZERO);
    SignalProbe<String> refused =
        trigger(Job.of(locker, List.of("report"), "", noWait), 0, Mono.just("done"));
    run(holder.release());
    advanceTime(ofSeconds(1));

    refused.error(LockNotAcquiredException.class);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 10_000})
  void simultaneousTriggerIsSkippedSoonWhateverItsWait(int waitMillis) {
    LockOptions options = locker.defaults().waitAtMost(Duration.ofMillis(waitMillis));
    ReactiveLocker winner = builder(store).defaults(options).build();
    PartlyFailingStore otherStore = new PartlyFailingStore(memory);
    ReactiveLocker loser = builder(otherStore).defaults(options).build();
    SignalProbe<String> one = new SignalProbe<>();
    SignalProbe<String> other = new SignalProbe<>();
    store.delayReads(Duration.ofMillis(10));
    otherStore.delayReads(Duration.ofMillis(11));
    Job.of(winner, "report").runAt(NOON, HOUR, taking(HOUR)).subscribe(one);
    Job.of(loser, "report").runAt(NOON, HOUR, taking(HOUR)).subscribe(other);

    advanceTime(ofSeconds(1));

    assertThat(one.isPending()).isTrue();
    assertThat(other.end).isEqualTo(SignalType.ON_COMPLETE);
  }

  @Test
  void slowReadDoesNotLetARunOverwriteALaterRecord() {
    LockOptions brief = LockOptions.of(Duration.ofMillis(500));
    trigger(Job.of(locker, List.of("report"), "", brief), 0, taking(ofSeconds(1)));
    store.delayReads(Duration.ofMillis(1_900));
    advanceTime(ofSeconds(1));
    store.failWrites(key -> !key.equals(RECORD));
    advanceTime(ofSeconds(1));
    assertThat(runs(second, 1)).isTrue();

    advanceTime(ofMinutes(1));

    assertThat(runs(second, 1)).isFalse();
  }

  @Test
  void triggerOnANonBlockingThreadDoesNotBlock() {
    VirtualTimeScheduler.reset();
    ReactiveLocker real = ReactiveLocker.create(InMemoryLockStore.create());

    // Several, because a secure random source has a small buffer.
    Flux<String> results =
        Flux.range(0, 10)
            .concatMap(job -> Job.of(real, "report:" + job).runEvery(HOUR, Mono.just("done")))
            .subscribeOn(Schedulers.parallel());

    assertThat(results.count().block(ofMinutes(1))).isEqualTo(10);
    real.close().block(ofMinutes(1));
  }

  @Test
  void jobsThatShareAKeyKeepSeparateOccurrences() {
    Job other = Job.of(locker, List.of("report"), "other", locker.defaults());

    assertThat(runs(first, 0)).isTrue();
    assertThat(runs(other, 0)).isTrue();
  }

  @Test
  void statusShowsTheLastRunOnAnyInstance() {
    assertThat(status().lastRun()).isEmpty();
    trigger(first, 0, taking(ofSeconds(5)));
    advanceTime(ofSeconds(5));
    assertThat(lastRun())
        .isEqualTo(
            new Job.Run(
                NOON,
                "shop@node 1",
                Instant.EPOCH,
                Optional.of(ofSeconds(5)),
                Outcome.SUCCEEDED,
                Optional.empty()));

    trigger(first, 1, Mono.error(new IllegalStateException("secret")))
        .error(IllegalStateException.class);

    assertThat(lastRun().outcome()).isEqualTo(Outcome.FAILED);
    assertThat(lastRun().exception()).contains(IllegalStateException.class.getName());
    assertThat(status().lastSuccess()).contains(Instant.ofEpochSecond(5));
    assertThat(status().running()).isFalse();
    assertThat(run(memory.inspect(RECORD)).value().toString()).doesNotContain("secret");
    assertThat(runs(second, 1)).isFalse();
    assertThat(ttlOf(RECORD)).isEqualTo(ofDays(7).plusHours(2));
  }

  @Test
  void recordOfTheFirstFormatIsRead() {
    String stored =
        "version=0000001893499200025 before=-9223372036854775808 error=java.io.IOException from=1893499200000 instance=shop%40a"
            + " outcome=failed run=1 runner=2 scheduled=1893499200000 started=1893499200005"
            + " success=7 to=1893499200000 took=20 ttl=3600000 unknown=1";
    run(otherLocker()
            .acquire(RECORD, LockOptions.of(HOUR).token("monolock-job-state-key").metadata(stored)))
        .value();

    assertThat(lastRun().instance()).isEqualTo("shop@a");
    assertThat(lastRun().duration()).contains(Duration.ofMillis(20));
    assertThat(runs(first, 0)).isFalse();
    assertThat(runs(first, 1)).isTrue();
  }

  @Test
  void cancelledRunAndLostLockAreNoSuccess() {
    LockOptions stoppable = locker.defaults().finishOnCancel(false);
    cancel(trigger(Job.of(locker, List.of("report"), "", stoppable), 0, Mono.never()));
    assertThat(lastRun().outcome()).isEqualTo(Outcome.CANCELLED);
    assertThat(status().running()).isFalse();
    assertThat(isFree("report")).isTrue();

    SignalProbe<String> running = trigger(first, 1, Mono.never());
    run(memory.forceRelease("report"));
    advanceTime(ofSeconds(30));

    running.error(LockLostException.class);
    assertThat(lastRun().exception()).contains(LockLostException.class.getName());
    assertThat(status().lastSuccess()).isEmpty();
  }

  @Test
  void runThatFinishesAfterACancellationStaysRunningUntilItSucceeds() {
    cancel(trigger(first, 0, taking(ofMinutes(2))));
    advanceTime(ofMinutes(1));
    assertThat(status().running()).isTrue();
    advanceTime(ofMinutes(1));

    assertThat(lastRun().outcome()).isEqualTo(Outcome.SUCCEEDED);
    assertThat(status().running()).isFalse();
  }

  @Test
  void runThatFinishesWhileItsLockerClosesSucceeds() {
    SignalProbe<String> running = trigger(first, 0, taking(ofSeconds(2)));
    SignalProbe<Void> closed = run(locker.close());
    advanceTime(ofSeconds(2));

    assertThat(running.value()).isEqualTo("done");
    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(lastRun().outcome()).isEqualTo(Outcome.SUCCEEDED);
    assertThat(status().running()).isFalse();
    run(locker.inspect(RECORD)).error(LockerClosedException.class);
  }

  @Test
  void closingLockerStartsNoRunAndLeavesItsOccurrence() {
    store.delayReads(Duration.ofMillis(100));
    SignalProbe<String> late = trigger(first, 0, Mono.just("done"));
    advanceTime(Duration.ofMillis(150));
    assertThat(isFree("report")).isFalse();
    run(locker.close());
    advanceTime(ofSeconds(1));

    late.error(LockerClosedException.class);
    assertThat(runs(second, 0)).isTrue();
  }

  @Test
  void runThatOutlastsTheCloseTimeoutIsAbandonedAndFreesItsKeys() {
    trigger(first, 0, Mono.never());
    store.delayReads(Duration.ofMillis(1_500));
    SignalProbe<Void> closed = run(locker.close());
    advanceTime(ofSeconds(6));

    assertThat(closed.end).isEqualTo(SignalType.ON_COMPLETE);
    assertThat(lastRun().outcome()).isEqualTo(Outcome.ABANDONED);
    assertThat(runs(second, 1)).isTrue();
  }

  @Test
  void runOfADeadInstanceIsAbandonedAndNotRepeated() {
    trigger(first, 0, Mono.never());
    store.failAll();
    advanceTime(ofSeconds(31));

    assertThat(lastRun().outcome()).isEqualTo(Outcome.ABANDONED);
    assertThat(status().running()).isFalse();
    assertThat(runs(second, 0)).isFalse();
    assertThat(runs(second, 1)).isTrue();
  }

  @Test
  void lateOutcomeDoesNotReplaceALaterRun() {
    trigger(first, 0, Mono.never());
    store.failAll();
    advanceTime(ofSeconds(31));
    assertThat(runs(second, 1)).isTrue();

    store.recover();
    advanceTime(ofSeconds(5));

    assertThat(lastRun().outcome()).isEqualTo(Outcome.SUCCEEDED);
    assertThat(runs(first, 1)).isFalse();
  }

  @Test
  void triggerWaitsForTheStoreForAMinuteOrHalfThePeriod() {
    store.failAll();
    SignalProbe<String> often = run(first.runAt(NOON, ofSeconds(20), Mono.just("done")));
    SignalProbe<String> hourly = trigger(first, 0, Mono.just("done"));
    advanceTime(ofSeconds(9));
    assertThat(often.isPending()).isTrue();
    advanceTime(ofSeconds(1));
    often.error(LockStoreException.class);
    advanceTime(ofSeconds(49));
    assertThat(hourly.isPending()).isTrue();
    advanceTime(ofSeconds(1));
    hourly.error(LockStoreException.class);

    SignalProbe<String> carried = trigger(first, 1, Mono.just("done"));
    advanceTime(ofSeconds(40));
    store.recover();
    advanceTime(ofSeconds(1));
    assertThat(carried.value()).isEqualTo("done");
  }

  @Test
  void triggerWaitsAsLongIfOnlyWritesFail() {
    store.failWrites(key -> true);
    SignalProbe<String> carried = trigger(first, 0, taking(ofSeconds(20)));
    advanceTime(ofSeconds(40));
    store.recover();
    advanceTime(ofSeconds(5));

    assertThat(status().running()).isTrue();
    advanceTime(ofSeconds(20));
    assertThat(carried.value()).isEqualTo("done");
  }

  @Test
  void shutdownEndsTheWaitForTheStore() {
    store.failAll();
    SignalProbe<String> waiting = trigger(first, 0, Mono.just("done"));

    locker.announceShutdown();
    advanceTime(ofSeconds(1));

    assertThat(waiting.error).isInstanceOf(LockStoreException.class);
  }

  @Test
  void lockStaysUntilAFailedRecordIsWritten() {
    store.failWrites(key -> !key.equals("report"));
    SignalProbe<String> result = trigger(first, 0, Mono.just("done"));
    advanceTime(ofSeconds(10));
    assertThat(result.value()).isEqualTo("done");
    advanceTime(ofMinutes(2));
    assertThat(isFree("report")).isFalse();

    store.recover();
    advanceTime(ofSeconds(2));

    assertThat(isFree("report")).isTrue();
    assertThat(runs(second, 0)).isFalse();
  }

  @Test
  void lockIsFreeForTheNextPeriodIfTheRecordIsNeverWritten() {
    store.failWrites(RECORD::equals);
    trigger(first, 0, Mono.just("done"));
    advanceTime(ofMinutes(6));

    assertThat(isFree("report")).isTrue();
    assertThat(runs(second, 1)).isTrue();
  }

  @Test
  void intervalCountsOnlyTheRunsOfOtherInstances() {
    Duration interval = ofMinutes(10);
    Mono<String> work = taking(ofMinutes(1));
    List<SignalProbe<String>> results = new ArrayList<>();
    for (Job job : List.of(first, first, second, second, second)) {
      results.add(run(job.runEvery(interval, work)));
      advanceTime(ofMinutes(4).minusSeconds(30));
    }

    assertThat(results).extracting(result -> result.values.size()).containsExactly(1, 1, 0, 0, 1);
  }

  @Test
  void timedPauseEndsByItselfAndCanBeShortened() {
    run(first.pause(ofDays(1)));
    run(second.pause(ofMinutes(90)));
    advanceTime(HOUR);

    assertThat(runs(first, 0)).isFalse();
    assertThat(status().pausedFor()).contains(ofMinutes(30));
    advanceTime(HOUR);
    assertThat(runs(first, 1)).isTrue();
  }

  @Test
  void triggersRenewAPauseUntilItIsResumed() {
    store.limitTtlTo(HOUR);
    Job limited = Job.of(locker, "report");
    run(limited.pause());

    for (int hour = 0; hour < 6; hour++) {
      assertThat(runs(limited, hour)).isFalse();
      advanceTime(HOUR);
    }
    assertThat(ttlOf(PAUSE)).isEqualTo(ofMinutes(30));
    assertThat(status().paused()).isTrue();
    assertThat(status().pausedFor()).isEmpty();

    run(limited.resume());
    assertThat(runs(limited, 6)).isTrue();
    assertThat(ttlOf(RECORD)).isEqualTo(HOUR);
  }

  @Test
  void delayedRenewalDoesNotLengthenATimedPause() {
    run(first.pause());
    store.delayReads(ofSeconds(1));
    trigger(first, 0, Mono.just("done"));
    advanceTime(Duration.ofMillis(1_500));

    run(second.pause(ofMinutes(5)));
    advanceTime(ofMinutes(6));

    assertThat(status().paused()).isFalse();
  }

  @Test
  void invalidArgumentsAreRefused() {
    store.limitTtlTo(ofMinutes(1));
    Job limited = Job.of(locker, "report");

    assertThatIllegalArgumentException()
        .isThrownBy(() -> limited.runAt(NOON, HOUR, Mono.empty()))
        .withMessageContainingAll("PT1M", "PT1H");
    assertThatIllegalArgumentException().isThrownBy(() -> limited.pause(HOUR));
    assertThatIllegalArgumentException().isThrownBy(() -> second.pause(Duration.ZERO));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Job.of(locker, List.of("report"), "", locker.defaults().permits(2)));
  }

  @Test
  void listingsAndObserversSeeOnlyTheJobsOwnLock() {
    List<Set<String>> acquired = new ArrayList<>();
    ReactiveLocker observed =
        builder(memory)
            .observer(
                new LockObserver() {
                  @Override
                  public void acquired(long id, Set<String> keys, Duration waited, int attempts) {
                    acquired.add(keys);
                  }
                })
            .build();
    Job job = Job.of(observed, "report");

    trigger(job, 0, Mono.never());
    run(job.pause());

    assertThat(acquired).containsExactly(Set.of("report"));
    assertThat(run(observed.list("report")).values)
        .extracting(LockInfo::key)
        .containsExactly("report");
    assertThat(observed.activity()).hasSize(1);
  }
}
