// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.internal.Text;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.CoreSubscriber;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Lets the work of one subscription finish after its subscriber has cancelled. It implements {@code
 * finishOnCancel}, the defaults of {@code withLockFuture} and {@code @Locked}, and {@link
 * LockedRequest}. Thread-safe.
 *
 * <p>A finisher sits {@linkplain #around(Mono) around} a source, and passes a cancellation on until
 * the work inside has {@linkplain #start(Duration, Scheduler) started}. After that, a cancellation
 * <em>detaches</em> the subscriber: the source continues with unbounded demand, its elements are
 * discarded and its error is logged. The source receives the cancellation when the time limit has
 * passed, and then handles it like any other.
 *
 * <p>The limits of nested finishers do not add up. The time for which an outer one has withheld a
 * cancellation counts toward the limit of an inner one, from the start of its work.
 */
public final class Finisher {

  /** How detached work relates to the scopes around it. */
  public enum Enclosing {
    /** They end without waiting for it. */
    IGNORED,
    /** They keep their locks until it has ended. */
    KEPT,
    /** They keep their locks, and the loss of one cancels the work. */
    REQUIRED
  }

  private enum State {
    ATTACHED,
    DETACHED,
    /** The source has terminated, or gets the cancellation. */
    ENDED
  }

  private static final Logger LOG = LoggerFactory.getLogger(Finisher.class);

  private final Supplier<String> name;
  private final Enclosing enclosing;
  private final BooleanSupplier condition;
  private final Disposable.Composite untilEnd = Disposables.composite();

  // Written under this monitor.
  private volatile State state = State.ATTACHED;
  private volatile Duration limit = Duration.ZERO;
  private volatile @Nullable Scheduler scheduler;
  private volatile long startedAt;
  private volatile long cancelledAt;
  private volatile boolean wasDetached;
  private volatile @Nullable CompletableFuture<?> cancellation;

  private volatile @Nullable Subscription source;

  /** For how many nanoseconds the cancellation was withheld, once the limit has passed. */
  private volatile long withheldFor;

  /**
   * Creates a finisher for one subscription.
   *
   * @param name the work, as the subject of a log message
   */
  public Finisher(Supplier<String> name, Enclosing enclosing) {
    this(name, enclosing, () -> true);
  }

  /** Creates a finisher that withholds a cancellation only while a condition holds. */
  Finisher(Supplier<String> name, Enclosing enclosing, BooleanSupplier condition) {
    this.name = name;
    this.enclosing = enclosing;
    this.condition = condition;
  }

  /**
   * Creates the finisher of a scope's body. The scopes around it wait only if it has a limit,
   * because their own cancellation would otherwise have no end.
   */
  public static Finisher forBody(Set<String> keys, Duration limit) {
    return new Finisher(
        () -> nameOfBody(keys),
        limit.equals(LockOptions.NO_LIMIT) ? Enclosing.IGNORED : Enclosing.KEPT);
  }

  public static String nameOfBody(Set<String> keys) {
    return "The body under lock " + Text.shown(keys);
  }

  /** Returns the innermost finisher around a subscriber. */
  public static @Nullable Finisher of(ContextView context) {
    return context.getOrDefault(Finisher.class, null);
  }

  // Assembly

  /** Returns a subscriber whose cancellation this finisher withholds. */
  public <T> CoreSubscriber<T> around(CoreSubscriber<? super T> subscriber) {
    return new Relay<>(subscriber, false);
  }

  /** Returns a view of the source, to be subscribed once. */
  public <T> Mono<T> around(Mono<T> source) {
    return new Mono<>() {
      @Override
      public void subscribe(CoreSubscriber<? super T> subscriber) {
        source.subscribe(new Relay<T>(subscriber, true));
      }
    };
  }

  /** Returns a view of the source, to be subscribed once. */
  public <T> Flux<T> around(Flux<T> source) {
    return new Flux<>() {
      @Override
      public void subscribe(CoreSubscriber<? super T> subscriber) {
        source.subscribe(Finisher.this.<T>around(subscriber));
      }
    };
  }

  /** Marks the part of the source that must finish. It is skipped after a cancellation. */
  public <T> Mono<T> protect(Duration limit, Mono<T> work) {
    return Mono.deferContextual(context -> start(limit, context) ? work : Mono.empty());
  }

  /** Marks the part of the source that must finish. It is skipped after a cancellation. */
  public <T> Flux<T> protect(Duration limit, Flux<T> work) {
    return Flux.deferContextual(context -> start(limit, context) ? work : Flux.empty());
  }

  private boolean start(Duration limit, ContextView work) {
    EnclosingLocks locks = EnclosingLocks.of(work);
    return start(limit, locks == null ? Schedulers.boundedElastic() : locks.scheduler());
  }

  // State

  /**
   * Reports that work is about to start. A further call can only raise the limit.
   *
   * @param limit a positive time, or {@link LockOptions#NO_LIMIT}
   * @param scheduler measures the limit, and requests from and cancels a detached source
   * @return false if the work must not start, because a cancellation is on its way to it
   */
  public synchronized boolean start(Duration limit, Scheduler scheduler) {
    if (this.scheduler == null) {
      this.scheduler = scheduler;
      startedAt = now();
    }
    if (limit.compareTo(this.limit) > 0) {
      this.limit = limit;
    }
    return state != State.ENDED;
  }

  /** Starts with the limit of another finisher, if that has started. */
  void startLike(Finisher other) {
    Scheduler started = other.scheduler;
    if (started != null) {
      start(other.limit, started);
    }
  }

  /** Returns whether work is running that would continue after a cancellation. Takes no lock. */
  public boolean isProtecting() {
    return state != State.ENDED && !limit.isZero() && condition.getAsBoolean();
  }

  boolean isAttached() {
    return state == State.ATTACHED;
  }

  boolean wasDetached() {
    return wasDetached;
  }

  /** Cancels a detached source if the condition no longer holds. */
  void onConditionChanged() {
    if (state == State.DETACHED && !condition.getAsBoolean()) {
      schedule(() -> stopUnless(condition), 0);
    }
  }

  /** Returns a future that completes once a cancellation in flight has reached the source. */
  synchronized @Nullable CompletableFuture<?> cancellationInFlight() {
    CompletableFuture<?> passedOn = cancellation;
    return passedOn == null || passedOn.isDone() ? null : passedOn;
  }

  /** Disposes a resource when the source terminates or is cancelled, or now if it has been. */
  void disposeAtEnd(Disposable resource) {
    if (!untilEnd.add(resource)) {
      resource.dispose();
    }
  }

  // Cancellation

  private void onCancel(ContextView subscriber) {
    boolean detaches;
    synchronized (this) {
      if (wasDetached) {
        return;
      }
      detaches = isProtecting();
      if (detaches) {
        Finisher outer = of(subscriber);
        cancelledAt = now() - (outer == null ? 0 : Math.min(outer.withheldFor, now() - startedAt));
        wasDetached = true;
        state = State.DETACHED;
      } else {
        beginCancellation();
      }
    }
    if (detaches) {
      detach(subscriber);
    } else {
      cancelSource();
    }
  }

  private void detach(ContextView subscriber) {
    if (timeLeft() <= 0) {
      stop(); // An outer finisher has used up the time, and warns.
      return;
    }
    EnclosingLocks locks = EnclosingLocks.of(subscriber);
    if (locks != null && enclosing != Enclosing.IGNORED) {
      disposeAtEnd(locks.keep(enclosing == Enclosing.REQUIRED ? this::stop : () -> {}));
    }
    // Keeps the remaining work off the cancelling thread, which may be an event loop.
    schedule(() -> requireNonNull(source).request(Long.MAX_VALUE), 0);
    enforceLimit();
    onConditionChanged();
  }

  private void enforceLimit() {
    long left = timeLeft();
    if (left <= 0) {
      withheldFor = now() - cancelledAt;
      if (stop()) {
        LOG.warn(
            "{} was cancelled, because it was still running {} ms after its caller had left. To"
                + " give locked work more time, raise its TTL or set finishOnCancel to true.",
            name.get(),
            limit.toMillis());
      }
    } else if (left != Long.MAX_VALUE) {
      schedule(this::enforceLimit, left);
    }
  }

  private long timeLeft() {
    Duration allowed = limit;
    return allowed.equals(LockOptions.NO_LIMIT)
        ? Long.MAX_VALUE
        : allowed.toNanos() - (now() - cancelledAt);
  }

  private long now() {
    return requireNonNull(scheduler).now(NANOSECONDS);
  }

  private void schedule(Runnable task, long delay) {
    try {
      if (delay == 0) {
        requireNonNull(scheduler).schedule(task);
      } else {
        disposeAtEnd(requireNonNull(scheduler).schedule(task, delay, NANOSECONDS));
      }
    } catch (RejectedExecutionException shutDown) {
      stop();
    }
  }

  /** Cancels a detached source, and returns whether it was still running. */
  boolean stop() {
    return stopUnless(() -> false);
  }

  private boolean stopUnless(BooleanSupplier continues) {
    synchronized (this) {
      if (state != State.DETACHED || continues.getAsBoolean()) {
        return false;
      }
      beginCancellation();
    }
    cancelSource();
    return true;
  }

  private void beginCancellation() {
    if (cancellation == null) {
      cancellation = new CompletableFuture<>();
    }
    state = State.ENDED;
  }

  private void cancelSource() {
    try {
      requireNonNull(source).cancel();
    } finally {
      requireNonNull(cancellation).complete(null);
      untilEnd.dispose();
    }
  }

  /** Returns whether the subscriber receives the terminal signal. */
  private boolean onTerminated() {
    synchronized (this) {
      state = State.ENDED;
    }
    untilEnd.dispose();
    return !wasDetached;
  }

  /** Logs an error that no caller receives. */
  public static void logFailure(String work, Throwable error) {
    if (!(error instanceof LockLostException)) { // The locker warns about a loss.
      LOG.warn("{} failed after it was cancelled", work, error);
    }
  }

  /** Connects the source to the subscriber. */
  private final class Relay<T> implements CoreSubscriber<T>, Subscription {

    private final CoreSubscriber<? super T> subscriber;
    private final Context context;

    /** Whether an element ends the work. Subscribers of a Mono often cancel at its value. */
    private final boolean isSingle;

    Relay(CoreSubscriber<? super T> subscriber, boolean isSingle) {
      this.subscriber = subscriber;
      this.context = subscriber.currentContext().put(Finisher.class, Finisher.this);
      this.isSingle = isSingle;
    }

    @Override
    public Context currentContext() {
      return context;
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      source = subscription;
      subscriber.onSubscribe(this);
    }

    @Override
    public void onNext(T value) {
      if (isSingle ? onTerminated() : !wasDetached) {
        subscriber.onNext(value);
      } else {
        Operators.onDiscard(value, context);
      }
    }

    @Override
    public void onComplete() {
      if (onTerminated()) {
        subscriber.onComplete();
      }
    }

    @Override
    public void onError(Throwable error) {
      if (onTerminated()) {
        subscriber.onError(error);
      } else {
        logFailure(name.get(), error);
      }
    }

    @Override
    public void request(long n) {
      requireNonNull(source).request(n);
    }

    @Override
    public void cancel() {
      onCancel(subscriber.currentContext());
    }
  }
}
