// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.internal.adapter.EnclosingLocks;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/**
 * What one trigger does about a job. Its caller takes the job's lock, once for each attempt:
 *
 * <ol>
 *   <li>{@link #admit} skips a trigger that needs no lock.
 *   <li>{@link #begin} decides again under the lock, and marks and records the run.
 *   <li>{@link #end} records the outcome, still under the lock.
 *   <li>{@link #close} removes the marker after the last attempt.
 * </ol>
 */
public final class JobRun {

  /** Why a trigger does not run the job. */
  public enum Skip {
    ALREADY_RUN,
    RUNNING,
    PAUSED
  }

  private static final Duration LONGEST_STORE_WAIT = Duration.ofMinutes(1);

  /** Enough for a simultaneous trigger to record its run, which ends this one's wait. */
  private static final Duration FIRST_WAIT = Duration.ofMillis(300);

  private static final Duration STORE_PAUSE = Duration.ofMillis(250);

  private final JobStore store;
  private final JobTrigger trigger;
  private final Duration waitAtMost;
  private final boolean failsIfBusy;
  private final Consumer<Skip> onSkip;
  private final RunMarker marker;
  private final RunRecorder recorder;
  private final long storeDeadline;

  private volatile boolean isFirstWait;
  private volatile Execution attempt = new Execution();

  /**
   * Prepares a run without contacting the store.
   *
   * @param runner the same for all triggers of one scheduler
   * @param options those of the job's lock
   * @param failsIfBusy whether a busy lock is an error, unless a simultaneous trigger has it
   * @param waitForStore empty for the default
   * @param onRecord receives each record that is read or written
   */
  public JobRun(
      JobStore store,
      JobTrigger trigger,
      String runner,
      LockOptions options,
      boolean failsIfBusy,
      Optional<Duration> waitForStore,
      Consumer<Skip> onSkip,
      Consumer<JobRecord> onRecord) {
    this.store = store;
    this.trigger = trigger;
    this.waitAtMost = options.waitAtMost();
    this.failsIfBusy = failsIfBusy;
    this.isFirstWait = waitAtMost.compareTo(FIRST_WAIT) > 0;
    this.marker = new RunMarker(store, options.ttl());
    this.onSkip = onSkip;
    this.recorder = new RunRecorder(store, trigger, runner, marker, onRecord);
    this.storeDeadline =
        now() + waitForStore.orElse(trigger.halfPeriodUpTo(LONGEST_STORE_WAIT)).toNanos();
  }

  private static long now() {
    return Schedulers.parallel().now(NANOSECONDS);
  }

  /** Starts an attempt, and emits whether it should take the lock. */
  public Mono<Boolean> admit() {
    return Mono.defer(
        () -> {
          Execution next = new Execution();
          attempt = next;
          return passes(obstacle()).doOnNext(passes -> next.isAdmitted = passes);
        });
  }

  /** Returns how long the current attempt should wait for the lock. */
  public Duration waitAtMost() {
    return isFirstWait && !recorder.hasBegun() ? FIRST_WAIT : waitAtMost;
  }

  /** Emits whether the work may start. The subscriber must be in the scope of the job's lock. */
  public Mono<Boolean> begin() {
    Retry whileUnavailable = Retry.from(errors -> errors.concatMap(it -> awaitStore(it.failure())));
    return Mono.deferContextual(
        scope -> {
          Execution current = attempt;
          return passes(
                  obstacle()
                      .retryWhen(whileUnavailable)
                      .switchIfEmpty(onlyIf(marker.isTakenByAnother(), Skip.RUNNING)))
              .filter(passes -> passes)
              .flatMapMany(passes -> current.start(EnclosingLocks.of(scope)))
              .single(false);
        });
  }

  /** Returns whether the work of the current attempt has started. */
  public boolean hasStarted() {
    return attempt.hasStarted();
  }

  /** Records how the current attempt has ended, if its work has started. Never fails. */
  public Mono<Void> end(@Nullable Throwable failure) {
    return Mono.defer(() -> attempt.end(failure));
  }

  /** Handles an attempt's error: passes it on, or emits true to try again and false for a skip. */
  public Mono<Boolean> recover(Throwable error) {
    if (hasStarted()) {
      return end(error).then(Mono.error(error));
    }
    boolean mayWaitLonger = attempt.isAdmitted && !waitAtMost().equals(waitAtMost);
    isFirstWait = isFirstWait && !mayWaitLonger;
    if (error instanceof LockNotAcquiredException) {
      Mono<Skip> obstacle = obstacle().onErrorComplete();
      Duration notWaited = FIRST_WAIT.minus(waitAtMost);
      boolean mayBeEarly = failsIfBusy && notWaited.compareTo(Duration.ZERO) > 0;
      return passes(
              mayBeEarly ? obstacle.switchIfEmpty(obstacle.delaySubscription(notWaited)) : obstacle)
          .filter(passes -> !passes || mayWaitLonger)
          .switchIfEmpty(Mono.error(error));
    }
    // The first wait also shortens the command timeout.
    return mayWaitLonger && isOutage(error) ? Mono.just(true) : awaitStore(error);
  }

  /**
   * Ends the run. An attempt that outlasts a cancellation keeps the marker until its own end.
   *
   * @param failure what the scheduler receives, which may come from outside the lock, as from a
   *     commit
   */
  public Mono<Void> close(@Nullable Throwable failure) {
    Mono<Void> closed =
        attempt
            .close(failure)
            .then(Mono.defer(recorder::close))
            .then(Mono.defer(marker::release))
            .cache();
    closed.subscribe(null, releaseIsRepeated -> {});
    return closed.timeout(store.locker().commandTimeout()).onErrorComplete();
  }

  /** Wraps reactive work for the inside of the job's lock. */
  public <T> Flux<T> underLock(Publisher<T> work) {
    return Flux.usingWhen(
        Mono.fromSupplier(() -> attempt),
        current -> begin().flatMapMany(begins -> begins ? work : Flux.<T>empty()),
        current -> current.end(null),
        Execution::end,
        Execution::cancel);
  }

  /** Makes one attempt with work that takes the lock around {@link #underLock}. */
  public <T> Flux<T> around(Publisher<T> locked) {
    Flux<T> ended = Flux.from(locked).concatWith(end(null).then(Mono.empty()));
    return admit()
        .flatMapMany(admitted -> admitted ? ended : Flux.<T>empty())
        .retryWhen(
            Retry.from(
                errors -> errors.concatMap(it -> recover(it.failure())).takeWhile(again -> again)));
  }

  private Mono<Boolean> passes(Mono<Skip> obstacle) {
    return obstacle.doOnNext(onSkip).hasElement().map(isSkipped -> !isSkipped);
  }

  /** A retry belongs to its run, so only a later run stops it. */
  private Mono<Skip> obstacle() {
    Mono<Skip> covered = onlyIf(recorder.isCovered(), Skip.ALREADY_RUN);
    Mono<Skip> paused = store.pause().flatMapMany(this::renewPause).singleOrEmpty();
    // Taking the marker decides in the end, so this read may fail.
    Mono<Skip> running =
        store
            .markedRun()
            .filter(run -> !run.equals(marker.id))
            .map(run -> Skip.RUNNING)
            .onErrorComplete();
    return Mono.defer(
        () ->
            recorder.hasBegun()
                ? covered
                : Flux.mergeSequential(paused, covered, running).reduce((first, next) -> first));
  }

  private static Mono<Skip> onlyIf(Mono<Boolean> condition, Skip skip) {
    return condition.filter(holds -> holds).map(holds -> skip);
  }

  /** A pause that lasts barely a period is renewed between the triggers too. */
  private Mono<Skip> renewPause(Optional<Duration> rest) {
    if (store.longest().compareTo(trigger.period().multipliedBy(2)) < 0) {
      Mono.delay(trigger.period().dividedBy(2))
          .then(store.pause())
          .flatMapMany(store::renewPause)
          .subscribe(null, none -> {});
    }
    return store.renewPause(rest).thenReturn(Skip.PAUSED);
  }

  private static boolean isOutage(Throwable error) {
    return error instanceof LockStoreException outage && outage.isTransient();
  }

  /** Emits when the store should be asked again, or else passes the error on. */
  private Mono<Boolean> awaitStore(Throwable error) {
    Duration left = Duration.ofNanos(storeDeadline - now());
    if (!isOutage(error) || left.compareTo(Duration.ZERO) <= 0) {
      return Mono.error(error);
    }
    return Mono.delay(JobTrigger.shorter(left, STORE_PAUSE))
        .thenReturn(true)
        .or(store.locker().shutdownAnnounced().then(Mono.error(error)));
  }

  /** Orders the start of the work and its end, which a cancellation can bring first. */
  private final class Execution {
    private final Sinks.Empty<Void> ended = Sinks.empty();
    private volatile boolean isAdmitted;
    private boolean hasStarted;
    private boolean hasEnded;

    synchronized Mono<Boolean> start(@Nullable EnclosingLocks locks) {
      if (hasEnded) {
        return Mono.just(false);
      }
      hasStarted = true;
      return recorder.started(locks).thenReturn(true);
    }

    synchronized boolean hasStarted() {
      return hasStarted;
    }

    Mono<Void> end(@Nullable Throwable failure) {
      return failure == null ? end("succeeded", "") : end("failed", failure.getClass().getName());
    }

    /** The scope also cancels work that has ended or whose lock was lost. */
    synchronized Mono<Void> cancel() {
      return hasEnded ? Mono.empty() : end("cancelled", "");
    }

    synchronized Mono<Void> close(@Nullable Throwable failure) {
      if (hasEnded && failure != null) {
        return end(failure);
      }
      return hasStarted ? ended.asMono() : cancel();
    }

    private synchronized Mono<Void> end(String outcome, String error) {
      hasEnded = true;
      Mono<Void> saved = hasStarted ? recorder.ended(outcome, error) : Mono.empty();
      Sinks.EmitResult unused = ended.tryEmitEmpty();
      return saved;
    }
  }
}
