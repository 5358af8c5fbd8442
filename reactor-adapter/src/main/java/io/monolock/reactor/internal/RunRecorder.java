// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.LockerClosedException;
import io.monolock.internal.Text;
import io.monolock.internal.adapter.EnclosingLocks;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/**
 * Writes the record of one run, in order and without ever failing it. A failed write is repeated in
 * the background, and the job's lock stays meanwhile, in place of the record.
 */
final class RunRecorder {

  private static final Logger LOG = LoggerFactory.getLogger(RunRecorder.class);
  private static final Duration SHORTEST_RETENTION = Duration.ofDays(7);
  private static final Duration LONGEST_REPEAT = Duration.ofMinutes(5);
  private static final Duration REPEAT_PAUSE = Duration.ofMillis(250);
  private static final int LONGEST_INSTANCE = 256;

  private final RunMarker marker;
  private final JobStore store;
  private final JobTrigger trigger;
  private final String runner;
  private final Consumer<JobRecord> onRecord;
  private final Duration retention;

  // Guarded by this.
  private JobRecord previous = JobRecord.NONE;
  private @Nullable JobRecord own;
  private long startedAt;
  private @Nullable EnclosingLocks scope;
  private Disposable keptLock = Disposables.disposed();
  private Mono<Void> writes = Mono.empty();

  RunRecorder(
      JobStore store,
      JobTrigger trigger,
      String runner,
      RunMarker marker,
      Consumer<JobRecord> onRecord) {
    this.marker = marker;
    this.store = store;
    this.trigger = trigger;
    this.runner = runner;
    this.onRecord = onRecord;
    this.retention =
        JobTrigger.shorter(
            trigger.period().multipliedBy(2).plus(SHORTEST_RETENTION), store.longest());
  }

  synchronized boolean hasBegun() {
    return own != null;
  }

  /** Reads whether another run makes this one unnecessary. */
  Mono<Boolean> isCovered() {
    return store.record().doOnNext(onRecord).map(this::isCoveredBy);
  }

  private synchronized boolean isCoveredBy(JobRecord stored) {
    if (own != null) {
      return isLater(stored);
    }
    previous = stored;
    // The record of a run could have expired during such a delay.
    return stored.covers(trigger, runner) || trigger.delay().compareTo(retention) >= 0;
  }

  private synchronized boolean isLater(JobRecord stored) {
    return !stored.run().isEmpty()
        && !stored.run().equals(marker.id)
        && !stored.run().equals(previous.run());
  }

  /** Records the start of an attempt, and completes after the first try. */
  synchronized Mono<Void> started(@Nullable EnclosingLocks locks) {
    JobRecord record = own;
    if (record == null) {
      startedAt = Schedulers.parallel().now(NANOSECONDS);
      String instance = store.locker().defaults().metadata();
      record =
          previous
              .next(trigger)
              .with("run", marker.id)
              .with("runner", runner)
              .with("instance", Text.shortened(instance, LONGEST_INSTANCE))
              .with("started", Schedulers.parallel().now(MILLISECONDS));
    }
    scope = locks;
    keptLock.dispose();
    keptLock = locks == null ? Disposables.disposed() : locks.keep(() -> {});
    return save(
        record.with("outcome", "running").with("error", "").with("took", ""),
        JobTrigger.LONGEST,
        Disposables.disposed());
  }

  /** Records an outcome, and completes after the first try. A later one replaces it. */
  synchronized Mono<Void> ended(String outcome, String error) {
    JobRecord record = own;
    if (record == null || record.text("outcome").orElse("").equals(outcome)) {
      return Mono.empty();
    }
    Object success =
        outcome.equals("succeeded")
            ? Schedulers.parallel().now(MILLISECONDS)
            : previous.text("success").orElse("");
    return save(
        record
            .with("outcome", outcome)
            .with("error", error)
            .with("success", success)
            .with("took", NANOSECONDS.toMillis(Schedulers.parallel().now(NANOSECONDS) - startedAt)),
        trigger.halfPeriodUpTo(LONGEST_REPEAT),
        keptLock);
  }

  /** Reports the final record, and completes when it is no longer being written. */
  synchronized Mono<Void> close() {
    if (own != null) {
      onRecord.accept(own);
    }
    return writes;
  }

  /** Without the job's lock or the marker, a write could replace the record of a later run. */
  private synchronized boolean mayWrite() {
    return marker.isHeld() || (scope != null && scope.isHeld());
  }

  private Mono<Void> save(JobRecord record, Duration repeatFor, Disposable lock) {
    own = record;
    long deadline = Schedulers.parallel().now(NANOSECONDS) + repeatFor.toNanos();
    Sinks.Empty<Void> tried = Sinks.empty();
    Mono<Void> write =
        Mono.defer(() -> mayWrite() ? Mono.empty() : marker.isTakenByAnother())
            .then(store.record())
            .filter(stored -> !isLater(stored))
            .flatMapMany(
                stored ->
                    mayWrite()
                        ? store.write(stored, record, retention)
                        : Mono.error(new IllegalStateException("The run has lost its lock")))
            .then()
            .doOnError(
                error -> {
                  if (tried.tryEmitEmpty().isSuccess()) {
                    LOG.warn("Could not record a run of the job {}; trying again", store, error);
                  }
                })
            .retryWhen(
                Retry.fixedDelay(Long.MAX_VALUE, REPEAT_PAUSE)
                    .filter(
                        error ->
                            !(error instanceof LockerClosedException)
                                && isLatest(record)
                                && Schedulers.parallel().now(NANOSECONDS) - deadline < 0))
            .onErrorComplete()
            .doOnTerminate(
                () -> {
                  lock.dispose();
                  Sinks.EmitResult unused = tried.tryEmitEmpty();
                });
    writes = writes.then(write).cache();
    writes.subscribe(null, none -> {});
    return tried.asMono().timeout(store.locker().commandTimeout(), Mono.empty());
  }

  private synchronized boolean isLatest(JobRecord record) {
    return record.equals(own);
  }
}
