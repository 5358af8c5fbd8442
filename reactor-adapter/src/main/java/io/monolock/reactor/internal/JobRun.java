// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.internal.adapter.EnclosingLocks;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/**
 * What one trigger does about a job. Its caller takes the job's lock, once for each attempt:
 *
 * <ol>
 *   <li>{@link #admit} skips a trigger that needs no lock, and marks the others as alive.
 *   <li>{@link #begin} decides under the lock, which alone keeps a run from being repeated.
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
  private static final Duration STORE_PAUSE = Duration.ofMillis(250);

  private final JobStore store;
  private final JobTrigger trigger;
  private final Duration ttl;
  private final Consumer<Skip> onSkip;
  private final RunRecorder recorder;
  private final long storeDeadline;

  /** The marker's refresh; disposed when the run is closed. */
  private final Disposable.Composite marker = Disposables.composite();

  private volatile @Nullable Lock markerLock;

  private volatile Attempt attempt = new Attempt();

  /**
   * Prepares a run without contacting the store.
   *
   * @param runner the same for all triggers of one scheduler
   * @param ttl the TTL of the job's lock
   * @param waitForStore empty for the default
   * @param onRecord receives each record that is read or written
   */
  public JobRun(
      JobStore store,
      JobTrigger trigger,
      String runner,
      Duration ttl,
      Optional<Duration> waitForStore,
      Consumer<Skip> onSkip,
      Consumer<JobRecord> onRecord) {
    this.store = store;
    this.trigger = trigger;
    this.ttl = ttl;
    this.onSkip = onSkip;
    this.recorder = new RunRecorder(store, trigger, runner, onRecord);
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
          attempt = new Attempt();
          return recorder.hasBegun() ? Mono.just(true) : passes(obstacle().switchIfEmpty(mark()));
        });
  }

  /** Emits whether the work may start. The subscriber must be in the scope of the job's lock. */
  public Mono<Boolean> begin() {
    Retry whileUnavailable = Retry.from(errors -> errors.concatMap(it -> awaitStore(it.failure())));
    return Mono.deferContextual(
        scope -> {
          Attempt current = attempt;
          return passes(obstacle().retryWhen(whileUnavailable))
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
    if (error instanceof LockNotAcquiredException && !recorder.hasBegun()) {
      // The holder may be a run of this job that could not take the marker, or started meanwhile.
      return passes(obstacle().onErrorComplete())
          .filter(passes -> !passes)
          .switchIfEmpty(Mono.error(error));
    }
    return awaitStore(error);
  }

  /** Ends the run. An attempt that outlasts a cancellation keeps the marker until its own end. */
  public Mono<Void> close() {
    Mono<Void> closed =
        attempt.close().then(recorder.settled()).then(Mono.defer(this::unmark)).cache();
    closed.subscribe(null, releaseIsRepeated -> {});
    return closed.timeout(store.locker().commandTimeout()).onErrorComplete();
  }

  /** Wraps reactive work for the inside of the job's lock. */
  public <T> Flux<T> underLock(Publisher<T> work) {
    return Flux.usingWhen(
        Mono.fromSupplier(() -> attempt),
        current -> begin().flatMapMany(begins -> begins ? work : Flux.<T>empty()),
        current -> current.end(null),
        Attempt::end,
        Attempt::cancel);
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
    Mono<Skip> covered = recorder.isCovered().filter(is -> is).map(is -> Skip.ALREADY_RUN);
    Mono<Skip> paused =
        store
            .pause()
            .flatMapMany(
                rest ->
                    rest.isEmpty()
                        ? store.renewPause().onErrorComplete().thenReturn(Skip.PAUSED)
                        : Mono.just(Skip.PAUSED))
            .singleOrEmpty();
    return Mono.defer(
        () ->
            recorder.hasBegun()
                ? covered
                : Flux.mergeSequential(paused, covered)
                    .collectList()
                    .mapNotNull(all -> all.isEmpty() ? null : all.get(0)));
  }

  /** The marker only saves waits and shows life, so the run goes on if it cannot be written. */
  private Mono<Skip> mark() {
    return Mono.defer(
        () ->
            markerLock != null
                ? Mono.empty()
                : store
                    .mark(recorder.id(), ttl)
                    .doOnNext(this::onMarked)
                    .hasElement()
                    .filter(isMarked -> !isMarked)
                    .map(busy -> Skip.RUNNING)
                    .onErrorComplete(LockStoreException.class));
  }

  private void onMarked(Lock lock) {
    markerLock = lock;
    if (!marker.add(lock.keepAlive().subscribe(null, lost -> {}))) {
      unmark().subscribe(null, releaseIsRepeated -> {});
    }
  }

  private Mono<Void> unmark() {
    marker.dispose();
    Lock lock = markerLock;
    return lock == null ? Mono.empty() : lock.release().then();
  }

  /** Emits when the store should be asked again, or else passes the error on. */
  private Mono<Boolean> awaitStore(Throwable error) {
    Duration left = Duration.ofNanos(storeDeadline - now());
    if (!(error instanceof LockStoreException outage && outage.isTransient())
        || left.isNegative()
        || left.isZero()) {
      return Mono.error(error);
    }
    return Mono.delay(JobTrigger.shorter(left, STORE_PAUSE))
        .thenReturn(true)
        .or(store.locker().shutdownAnnounced().then(Mono.error(error)));
  }

  /** Orders the start of the work and its end, which a cancellation can bring first. */
  private final class Attempt {
    private final Sinks.Empty<Void> ended = Sinks.empty();
    private boolean hasStarted;
    private boolean hasEnded;

    synchronized Mono<Boolean> start(@Nullable EnclosingLocks locks) {
      if (hasEnded) {
        return Mono.just(false);
      }
      hasStarted = true;
      // An earlier try to mark the run may have met an outage.
      return Mono.when(recorder.started(locks), mark()).thenReturn(true);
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

    synchronized Mono<Void> close() {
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
