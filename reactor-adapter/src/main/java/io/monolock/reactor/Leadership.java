// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.TriggerDelay;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;
import reactor.util.retry.Retry.RetrySignal;

/**
 * Elects one application instance to run a consumer, a projection or a scheduled job.
 *
 * <pre>{@code
 * Leadership leadership = Leadership.of(locker, "projection", Duration.ofSeconds(10));
 * Flux<Event> applied = leadership.whileLeader(events);
 * }</pre>
 *
 * <p>Each instance creates a {@code Leadership} for the same key, and the holder of the lock is the
 * leader. If the leader crashes, another instance takes over when the TTL expires. Use a separate
 * key and {@code Leadership} for each task. This class is thread-safe.
 *
 * <p>A leader that is paused beyond its TTL can overlap with its successor. Where that matters,
 * enable {@link LockOptions#fenced} and check the fencing token at the resource.
 */
public final class Leadership {

  /** The state of an instance in the election. */
  public enum Status {
    /** Not a candidate: {@link #whileLeader} has no subscriber. */
    IDLE,
    /** Waiting to become the leader. */
    WAITING,
    /** Retrying after a store error. */
    TROUBLED,
    /** Holding the lock and running the work. */
    LEADING
  }

  /**
   * A status transition.
   *
   * @param status the new status
   * @param reason the {@link LockLostException} or {@link LockStoreException} that caused the
   *     transition, if any
   */
  public record Change(Status status, Optional<LockException> reason) {}

  private static final Duration LONGEST_WAIT = Duration.ofDays(365);
  private static final Duration OVERLOAD_PAUSE = Duration.ofMillis(100);

  private final ReactiveLocker locker;
  private final String key;
  private final LockOptions options;
  private final Scheduler timer;
  private final LeadershipState state;

  private Leadership(ReactiveLocker locker, String key, LockOptions options, Scheduler timer) {
    Objects.requireNonNull(locker.tryAcquire(key, options)); // throws if the key is invalid
    this.locker = locker;
    this.key = key;
    this.options = options;
    this.timer = timer;
    this.state = new LeadershipState(key);
  }

  /**
   * Creates an election for a key without contacting the store.
   *
   * @param locker the locker to use
   * @param key the election key, identical on all instances and used for nothing else
   * @param options how to hold the lock; {@code waitAtMost} is ignored
   * @return a new, idle leadership
   * @throws IllegalArgumentException if the key is invalid
   */
  public static Leadership of(ReactiveLocker locker, String key, LockOptions options) {
    return of(locker, key, options, Schedulers.parallel());
  }

  /** Takes the timer for the backoff between elections. */
  static Leadership of(ReactiveLocker locker, String key, LockOptions options, Scheduler timer) {
    return new Leadership(locker, key, options, timer);
  }

  /**
   * Creates an election for a key with a TTL and the locker's other default options.
   *
   * @param locker the locker to use
   * @param key the election key, identical on all instances and used for nothing else
   * @param ttl how long the lock of a crashed leader delays its successor, 10 ms to 365 days
   * @return a new, idle leadership
   * @throws IllegalArgumentException if the key or the TTL is invalid
   */
  public static Leadership of(ReactiveLocker locker, String key, Duration ttl) {
    return of(locker, key, locker.defaults().ttl(ttl));
  }

  /**
   * Runs work while this instance is the leader. See {@link #whileLeader(Function)}.
   *
   * @param work subscribed each time this instance is elected
   * @param <T> the element type
   * @return the elements of all terms as leader
   */
  public <T> Flux<T> whileLeader(Flux<T> work) {
    Objects.requireNonNull(work, "work");
    return whileLeader(lock -> work);
  }

  /**
   * Waits indefinitely to become the leader, then runs the work and refreshes the lock.
   *
   * <p>If the lock is lost, or the work resigns by {@linkplain Lock#release() releasing} it, the
   * work is cancelled and this instance becomes a candidate again. If the work completes or fails,
   * the lock is released and the result ends in the same way.
   *
   * <p>A term also ends at {@link LockOptions#maxHold}, so raise that for endless work.
   *
   * <p>Store errors, including a refused login, are retried with a real-time backoff of up to 5
   * seconds, logged once and reported by {@link #changes()}. The result fails with {@link
   * LockStoreException} only for the reason {@code MISUSE}, or if the store or its client is
   * closed. It fails with {@link LockerClosedException} when the locker closes or a shutdown is
   * {@linkplain ReactiveLocker#announceShutdown announced}, and with {@link IllegalStateException}
   * if this {@code Leadership} already has a subscriber.
   *
   * <p>Cancellation leaves the election, cancels the work and releases the lock in the background.
   * With {@link LockOptions#finishOnCancel} the work finishes first. The work is subscribed and
   * cancelled on the locker's {@code publishOn} scheduler, with the lock as its {@link
   * CurrentLock}.
   *
   * @param work called with the lock each time this instance is elected
   * @param <T> the element type
   * @return the elements of all terms as leader
   */
  public <T> Flux<T> whileLeader(Function<? super Lock, ? extends Publisher<T>> work) {
    Objects.requireNonNull(work, "work");
    return Flux.using(
        () -> state.enter(new ElectionAttempt(state)),
        attempt -> contend(attempt, work),
        state::leave);
  }

  private <T> Flux<T> contend(
      ElectionAttempt attempt, Function<? super Lock, ? extends Publisher<T>> work) {
    AtomicBoolean resigned = new AtomicBoolean();
    LockOptions untilElected =
        options.waitAtMost(LONGEST_WAIT).retry(attempt.reporting(options.retry()));
    return locker
        .withLockMany(key, untilElected, lock -> lock.whileHeldMany(lead(attempt, lock, work)))
        .retryWhen(attempt.retryAfterPause(timer))
        // An error from the other publisher would not cancel the work.
        .takeUntilOther(locker.shutdownAnnounced().doOnSuccess(none -> resigned.set(true)))
        .concatWith(
            Mono.defer(
                () ->
                    resigned.get()
                        ? Mono.error(new LockerClosedException(Set.of(key)))
                        : Mono.empty()));
  }

  private <T> Flux<T> lead(
      ElectionAttempt attempt, Lock lock, Function<? super Lock, ? extends Publisher<T>> work) {
    return Flux.<T>defer(
            () -> {
              attempt.elected(lock);
              return Objects.requireNonNull(work.apply(lock), "the work must not be null");
            })
        .onErrorMap(attempt::workFailed) // doOnError would throw a fatal error
        .contextWrite(HeldLocks.with(locker, lock));
  }

  /**
   * Emits the current status and every later transition. Signals arrive on the locker's {@code
   * publishOn} scheduler or on the thread that subscribes to or cancels {@link #whileLeader}, so
   * subscribers must not block.
   *
   * @return a {@code Flux} that never completes
   */
  public Flux<Change> changes() {
    return state.changes();
  }

  /**
   * Checks locally whether this instance is the leader. The result is {@code false} as soon as
   * {@link #whileLeader} is cancelled; work that continues with {@link LockOptions#finishOnCancel}
   * should use {@link Lock#isValid}.
   *
   * @return whether an active subscription holds a valid lock
   */
  public boolean isLeader() {
    return state.isLeader();
  }

  /**
   * Runs a job on one instance per period, tolerating clock skew. Unlike {@link Job}, it keeps no
   * record of its runs. It has no timer of its own. Trigger it at the same wall-clock time on every
   * instance, here on the hour with {@code Clock.systemUTC()} as {@code clock}, and handle errors
   * so that they do not end the schedule:
   *
   * <pre>{@code
   * Duration hour = Duration.ofHours(1);
   * Flux<Report> reports =
   *     Mono.defer(() -> Mono.delay(hour.minusMillis(clock.millis() % hour.toMillis())))
   *         .then(leadership.oncePer(hour, report))
   *         .doOnError(error -> log(error))
   *         .onErrorComplete()
   *         .repeat();
   * }</pre>
   *
   * <p>Do not use {@code Flux.interval}: it counts from each instance's start, so the instances
   * tick at different times and the job can run twice per period.
   *
   * <p>A subscription does not wait for a busy key. The winner runs the job, and the key stays
   * locked for {@link LockOptions#holdAtLeast} after the grant, by default half the period. Ticks
   * within that time, or while the job is running, are skipped. Ticks that are further apart run
   * the job again. A failed or cancelled job is not repeated within that time. If the instance
   * crashes, the first tick after the TTL runs the job.
   *
   * <p>The result fails with the job's error, {@link LockLostException}, {@link
   * LockerClosedException} or {@link LockStoreException}. After a store error, this instance has
   * not run the job and waits for its next tick. Set {@link LockOptions#waitForStore(Duration)} to
   * run the job through a short outage. A refusal by an overloaded locker is retried for up to half
   * of the minimum hold or half of the TTL, whichever is shorter.
   *
   * <p>The job runs on the locker's {@code publishOn} scheduler, with the lock as its {@link
   * CurrentLock}. Do not use {@link #whileLeader} on the same key: the leader's lock would make
   * every tick skip.
   *
   * @param period the interval between ticks, 20 ms to 365 days
   * @param job the work to run
   * @param <T> the type of the job's value
   * @return the job's result, or empty if the tick is skipped
   * @throws IllegalArgumentException if the period is out of range or not longer than {@code
   *     holdAtLeast}
   */
  public <T> Mono<T> oncePer(Duration period, Mono<T> job) {
    Objects.requireNonNull(job, "job");
    LockOptions held = options.waitAtMost(Duration.ZERO).holdAtLeast(holdAtLeast(period));
    return Mono.defer(() -> runOnce(held, job, timer.now(NANOSECONDS)));
  }

  private <T> Mono<T> runOnce(LockOptions held, Mono<T> job, long triggeredAt) {
    LongSupplier delay = () -> timer.now(NANOSECONDS) - triggeredAt;
    AtomicBoolean begun = new AtomicBoolean();
    AtomicReference<@Nullable Throwable> refusal = new AtomicReference<>();
    Function<Throwable, Mono<Long>> pause =
        error -> {
          if (begun.get() || !isOverload(error)) {
            return Mono.error(error);
          }
          refusal.set(error);
          return Mono.delay(OVERLOAD_PAUSE, timer)
              .filter(tick -> delay.getAsLong() < TriggerDelay.limit(held))
              .switchIfEmpty(Mono.error(error));
        };
    return locker
        .withLock(
            key,
            held,
            lock -> {
              begun.set(true);
              Throwable retried = refusal.get();
              // After the minimum hold, the key of an instance that has run the job has expired.
              return retried != null && delay.getAsLong() >= held.holdAtLeast().toNanos()
                  ? Mono.<T>error(retried)
                  : job.contextWrite(HeldLocks.with(locker, lock))
                      .contextWrite(context -> TriggerDelay.put(context, 0));
            })
        .contextWrite(context -> TriggerDelay.put(context, delay.getAsLong()))
        .retryWhen(
            Retry.from(retries -> retries.map(RetrySignal::failure).concatMap(pause).onErrorStop()))
        .onErrorResume(
            LockNotAcquiredException.class,
            notAcquired -> begun.get() ? Mono.error(notAcquired) : Mono.empty());
  }

  private static boolean isOverload(Throwable error) {
    return error instanceof LockStoreException failure && failure.isLimitExceeded();
  }

  private Duration holdAtLeast(Duration period) {
    if (period == null
        || period.compareTo(Duration.ofMillis(20)) < 0
        || period.compareTo(LONGEST_WAIT) > 0) {
      throw new IllegalArgumentException(
          "period must be between 20 ms and 365 days, was " + period);
    }
    Duration chosen = options.holdAtLeast();
    if (chosen.compareTo(period) >= 0) {
      throw new IllegalArgumentException(
          "holdAtLeast must be shorter than the period of " + period + ", was " + chosen);
    }
    return chosen.isZero() ? period.dividedBy(2) : chosen;
  }
}
