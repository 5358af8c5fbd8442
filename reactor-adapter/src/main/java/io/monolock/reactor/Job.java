// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.internal.JobRecord;
import io.monolock.reactor.internal.JobRun;
import io.monolock.reactor.internal.JobStore;
import io.monolock.reactor.internal.JobTrigger;
import io.monolock.reactor.internal.JobTrigger.Kind;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * A scheduled job that all instances trigger, and that runs once per trigger across them.
 *
 * <pre>{@code
 * Job report = Job.of(locker, "hourly-report");
 * Mono<Void> run = report.runAt(scheduledTime, Duration.ofHours(1), writeReport);
 * }</pre>
 *
 * <p>It has no timer of its own. Create one for each job and keep it; it is thread-safe. The store
 * keeps a record of the latest run for two periods and a week, or for as long as it allows. If it
 * loses that record, a run can repeat.
 */
public final class Job {

  /** How a run has ended, if it has. */
  public enum Outcome {
    /** It has not ended. */
    RUNNING,
    /** Its work completed. */
    SUCCEEDED,
    /** Its work failed, or its lock was lost. */
    FAILED,
    /** Its work was cancelled. */
    CANCELLED,
    /** Its instance died, lost the store or closed its locker before it recorded an outcome. */
    ABANDONED
  }

  /**
   * One run. Its times come from the clock of its instance.
   *
   * @param scheduledAt the scheduled time, or the time of the trigger for a fixed interval
   * @param instance the {@linkplain LockOptions#metadata() metadata} in its locker's defaults
   * @param startedAt when it started
   * @param duration how long it took, once it has ended
   * @param outcome how it has ended
   * @param exception the class name of its error
   */
  public record Run(
      Instant scheduledAt,
      String instance,
      Instant startedAt,
      Optional<Duration> duration,
      Outcome outcome,
      Optional<String> exception) {}

  /**
   * The state of a job across all instances.
   *
   * @param running whether a run is in progress, also between its retries
   * @param paused whether triggers are skipped
   * @param pausedFor the rest of a timed pause
   * @param lastRun the latest run, which may be in progress
   * @param lastSuccess when the latest successful run ended
   */
  public record Status(
      boolean running,
      boolean paused,
      Optional<Duration> pausedFor,
      Optional<Run> lastRun,
      Optional<Instant> lastSuccess) {}

  private final String runner = JobStore.newId();
  private final ReactiveLocker locker;
  private final List<String> keys;
  private final LockOptions options;
  private final JobStore store;

  private Job(ReactiveLocker locker, Collection<String> keys, String name, LockOptions options) {
    requireNonNull(locker.tryAcquire(keys, options)); // throws if an argument is invalid
    if (options.permits() != 1 || options.token().isPresent()) {
      throw new IllegalArgumentException(
          "runs of a job must exclude each other, so remove shared, permits and token from "
              + options);
    }
    this.locker = locker;
    this.keys = List.copyOf(keys);
    this.options = options.finishLimit().isPresent() ? options : options.finishOnCancel(true);
    this.store = new JobStore(locker, keys, requireNonNull(name, "name"));
  }

  /**
   * Creates a job with one key, an empty name and the locker's default options. See {@link
   * #of(ReactiveLocker, Collection, String, LockOptions)}.
   *
   * @param locker the locker to use
   * @param key the key that a run locks
   * @return a new job
   * @throws IllegalArgumentException if the key is invalid
   */
  public static Job of(ReactiveLocker locker, String key) {
    return of(locker, Collections.singletonList(key), "", locker.defaults());
  }

  /**
   * Creates a job without contacting the store. Its keys and name identify it on all instances.
   *
   * @param locker the locker to use
   * @param keys the keys that a run locks
   * @param name tells jobs with the same keys apart
   * @param options how to take and hold the lock. Unless {@code waitForStore} is set, a trigger
   *     waits for an unavailable store for a minute or half the period, whichever is shorter.
   * @return a new job
   * @throws IllegalArgumentException if a key is invalid, or the lock would not be exclusive
   */
  public static Job of(
      ReactiveLocker locker, Collection<String> keys, String name, LockOptions options) {
    return new Job(locker, keys, name, options);
  }

  /**
   * Runs the work for a scheduled time, unless any instance has run it for that time or a later
   * one. Pass the time at which the trigger was due, not the current time. A later time does not
   * count if it came from a clock that was far ahead, and this trigger is less than a period late.
   *
   * <p>The trigger is also skipped while the job is running or paused. If something else holds a
   * key, it waits as {@link ReactiveLocker#withLock} does, with the same errors. A failed run is
   * not repeated, so put retries and timeouts into the work. For the same reason, a run finishes
   * after a cancellation unless {@code finishOnCancel} is set to false.
   *
   * @param scheduledTime the same on all instances, to the millisecond
   * @param period the time until the next scheduled time
   * @param work runs on the locker's {@code publishOn} scheduler, with a {@link CurrentLock}
   * @param <T> the type of the work's value
   * @return the work's result, or empty if the trigger is skipped
   * @throws IllegalArgumentException if the period is below 10 ms, or longer than the store can
   *     keep a record
   */
  public <T> Mono<T> runAt(Instant scheduledTime, Duration period, Mono<T> work) {
    requireNonNull(scheduledTime, "scheduledTime");
    return run(Kind.OCCURRENCE, scheduledTime, period, work);
  }

  /**
   * Runs the work unless another instance has started it within the interval. This instance's own
   * runs do not count, so its scheduler sets the pace. See {@link #runAt} for the other rules.
   *
   * @param interval the time between this instance's triggers
   * @param work the work to run
   * @param <T> the type of the work's value
   * @return the work's result, or empty if the trigger is skipped
   * @throws IllegalArgumentException if the interval is below 10 ms, or longer than the store can
   *     keep a record
   */
  public <T> Mono<T> runEvery(Duration interval, Mono<T> work) {
    return run(Kind.FIXED_RATE, null, interval, work);
  }

  private <T> Mono<T> run(
      Kind kind, @Nullable Instant scheduledTime, Duration period, Mono<T> work) {
    requireNonNull(work, "work");
    // A yearly period can exceed the longest TTL by a day.
    requireStorable(
        "the period",
        period != null && period.compareTo(JobTrigger.LONGEST) > 0 ? JobTrigger.LONGEST : period);
    Optional<Duration> waitForStore =
        Optional.of(options.waitForStore()).filter(set -> !set.isZero());
    Supplier<JobRun> newRun =
        () -> {
          Instant now = Instant.ofEpochMilli(Schedulers.parallel().now(MILLISECONDS));
          Instant at = requireNonNullElse(scheduledTime, now);
          JobTrigger trigger = new JobTrigger(kind, at, period, Duration.between(at, now));
          return new JobRun(
              store, trigger, runner, options, true, waitForStore, skip -> {}, record -> {});
        };
    return Flux.usingWhen(
            Mono.fromSupplier(newRun), run -> run.around(locked(run, work)), run -> run.close(null))
        .singleOrEmpty();
  }

  private <T> Flux<T> locked(JobRun run, Mono<T> work) {
    return Flux.defer(
        () ->
            LockOperators.<T>locked(locker, keys, options.waitAtMost(run.waitAtMost()))
                .apply(run.underLock(work).singleOrEmpty()));
  }

  private void requireStorable(String what, @Nullable Duration time) {
    if (time == null
        || time.compareTo(Duration.ofMillis(10)) < 0
        || time.compareTo(store.longest()) > 0) {
      throw new IllegalArgumentException(
          "%s must be between 10 ms and the store's longest TTL of %s, was %s"
              .formatted(what, store.longest(), time));
    }
  }

  /**
   * Makes all instances skip their triggers until {@link #resume}. A running job continues. The
   * pause expires after the store's longest TTL, unless a trigger renews it.
   *
   * @return a {@code Mono} that completes when the pause is stored
   */
  public Mono<Void> pause() {
    return store.pause(Optional.empty());
  }

  /**
   * Makes all instances skip their triggers for a time. This replaces an earlier pause.
   *
   * @param time from 10 ms to the store's longest TTL
   * @return a {@code Mono} that completes when the pause is stored
   * @throws IllegalArgumentException if the time is out of range
   */
  public Mono<Void> pause(Duration time) {
    requireStorable("a pause", time);
    return store.pause(Optional.of(time));
  }

  /**
   * Ends a pause, if there is one. Skipped triggers are not made up.
   *
   * @return a {@code Mono} that completes when the pause has ended
   */
  public Mono<Void> resume() {
    return store.pause(Optional.of(Duration.ZERO));
  }

  /**
   * Reads the job's state from the store. A run whose instance died counts as running for up to 30
   * seconds, or its TTL if that is shorter.
   *
   * @return the state, or a {@link io.monolock.LockStoreException}
   */
  public Mono<Status> status() {
    return store
        .record()
        .zipWhen(first -> store.markedRun().filter(first.run()::equals).hasElement())
        .zipWhen(
            first -> store.record().zipWith(store.pause().singleOptional()),
            (first, now) -> {
              // The run may have ended, and another one begun, since the marker was read.
              JobRecord record = now.getT1();
              boolean isSameRun = record.run().equals(first.getT1().run());
              boolean isAlive = isSameRun ? first.getT2() : record.text("took").isEmpty();
              return status(record, isAlive && !record.run().isEmpty(), now.getT2());
            });
  }

  private static Status status(
      JobRecord record, boolean isAlive, Optional<Optional<Duration>> pause) {
    Optional<Run> run =
        record
            .text("outcome")
            .map(name -> Outcome.valueOf(name.toUpperCase(Locale.ROOT)))
            .map(
                outcome ->
                    new Run(
                        time(record, "scheduled").orElseThrow(),
                        record.text("instance").orElse(""),
                        time(record, "started").orElseThrow(),
                        record.number("took").map(Duration::ofMillis),
                        outcome == Outcome.RUNNING && !isAlive ? Outcome.ABANDONED : outcome,
                        record.text("error")));
    return new Status(
        isAlive, pause.isPresent(), pause.flatMap(rest -> rest), run, time(record, "success"));
  }

  private static Optional<Instant> time(JobRecord record, String field) {
    return record.number(field).map(Instant::ofEpochMilli);
  }
}
