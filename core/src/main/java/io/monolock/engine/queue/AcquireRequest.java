// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.PendingReleases;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Operators;

/**
 * One subscription to {@code acquire} or {@code tryAcquire}, and a waiter in a {@link WaitQueue}.
 *
 * <p>This is a custom source because several Reactor operators silently drop a value that arrives
 * after cancellation, which would leak the lock. Here a granted lock is either delivered or given
 * back.
 */
public final class AcquireRequest implements Subscription {

  private enum State {
    NEW,
    QUEUED,
    /** Has a hold and waits for the callback scheduler to deliver it. */
    GRANTED,
    DELIVERED,
    FAILED,
    CANCELLED
  }

  private final EngineContext engine;
  private final WaitQueues queues;
  private final Acquisition acquisition;
  private final LockStore store;
  private final boolean emptyIfBusy;
  private final Function<Hold, Lock> handleFactory;
  private final CoreSubscriber<? super Lock> subscriber;
  private final Executor callbacks;

  private State state = State.NEW;
  private long startedAt;
  private long arrival;
  private long enqueuedAs;
  private int attempts;
  private boolean waitingReported;

  /** Whether the request counts toward the {@link WaitLimits}. */
  private boolean admitted;

  /** For a single attempt, the mark of this locker's releases that were pending at its start. */
  private long earlierReleases = PendingReleases.NONE;

  private @Nullable WaitQueue queue;
  private @Nullable Hold hold;
  private @Nullable RetryDriver retryDriver;
  private TimerWheel.@Nullable Timeout timeout;

  /**
   * Creates a request, without the engine lock. It starts when the subscriber signals demand.
   *
   * @param store the view of the store for the requested lock mode
   * @param emptyIfBusy whether to make a single attempt and complete empty if the keys are busy
   * @param handleFactory wraps the hold on delivery, under the engine lock
   */
  public AcquireRequest(
      WaitQueues queues,
      Acquisition acquisition,
      LockStore store,
      boolean emptyIfBusy,
      Function<Hold, Lock> handleFactory,
      CoreSubscriber<? super Lock> subscriber) {
    this.engine = queues.engine();
    this.queues = queues;
    this.acquisition = acquisition;
    this.store = store;
    this.emptyIfBusy = emptyIfBusy;
    this.handleFactory = handleFactory;
    this.subscriber = subscriber;
    this.callbacks = engine.callbacks().forSubscriber();
  }

  @Override
  public void request(long n) {
    if (Operators.validate(n)) {
      engine.lock().run(this::start);
    }
  }

  @Override
  public void cancel() {
    engine.lock().run(this::onCancel);
  }

  Acquisition acquisition() {
    return acquisition;
  }

  long id() {
    return acquisition.id();
  }

  LockKeys keys() {
    return acquisition.keys();
  }

  LockOptions options() {
    return acquisition.options();
  }

  LockStore store() {
    return store;
  }

  /** Returns the caller-supplied token, if any. */
  @Nullable String token() {
    return options().token().orElse(null);
  }

  int permits() {
    return options().permits();
  }

  boolean isReader() {
    return options().shared();
  }

  boolean isSingleAttempt() {
    return emptyIfBusy || options().waitAtMost().isZero();
  }

  long startedAt() {
    return startedAt;
  }

  Duration waited() {
    return Duration.ofNanos(engine.now() - startedAt);
  }

  /** Returns the sequence number that orders all requests of the locker by age. */
  long arrival() {
    return arrival;
  }

  /** Returns whether the request was in its queue when the sequence number was drawn. */
  boolean wasQueuedBefore(long sequence) {
    return enqueuedAs < sequence;
  }

  boolean isDelivered() {
    return state == State.DELIVERED;
  }

  /** Returns whether the request is waiting for its retry spec to allow the next attempt. */
  boolean isBackingOff() {
    return retryDriver != null && retryDriver.isBackingOff();
  }

  Optional<LockActivity> activity() {
    return isPending()
        ? Optional.of(acquisition.toActivity(LockActivity.State.WAITING, waited(), Duration.ZERO))
        : Optional.empty();
  }

  private boolean isPending() {
    return state == State.QUEUED || state == State.GRANTED;
  }

  // Waiting

  private void start() {
    if (state == State.NEW) {
      startedAt = engine.now();
      arrival = queues.nextSequence();
      if (isSingleAttempt()) {
        earlierReleases = queues.leases().pendingReleases().mark(keys());
      }
      queues.register(this);
      engine.observer().asked(id(), keys(), options(), acquisition.context());
      enqueue();
    }
  }

  private void enqueue() {
    state = State.QUEUED;
    if (engine.isClosed()) {
      onLockerClosed();
    } else if (isSingleAttempt() && queues.wouldOvertakeWaiter(this)) {
      fail(notAcquired(queues.retryAfter(keys())));
    } else {
      if (!isSingleAttempt()) {
        timeout = engine.timers().at(waitDeadline(), () -> giveUp(null));
      }
      enqueuedAs = queues.nextSequence();
      queue = queues.queueFor(this);
      queue.add(this);
    }
  }

  private long waitDeadline() {
    return Nanos.after(startedAt, options().waitAtMost());
  }

  void countAttempt() {
    attempts++;
  }

  /** Records that the request cannot be served at once, and returns whether it may wait. */
  boolean startWaiting() {
    if (admitted || queue == null || isSingleAttempt()) {
      return admitted;
    }
    LockStoreException limitExceeded = queue.tryAdmitWaiter();
    if (limitExceeded != null) {
      // Failing in this transition would cascade recursively through the waiters behind.
      engine.dispatch(callbacks, () -> engine.lock().run(() -> giveUp(limitExceeded)));
      return false;
    }
    admitted = true;
    if (!waitingReported) {
      waitingReported = true;
      engine.observer().waiting(id(), keys());
    }
    return true;
  }

  void onRefused(@Nullable Duration retryAfter) {
    if (earlierReleases == PendingReleases.NONE) {
      retryOrFail(() -> notAcquired(retryAfter));
    } else {
      repeatAfterEarlierReleases(retryAfter);
    }
  }

  /** The refusal stands only if these releases outlast the time limit of a single attempt. */
  private void repeatAfterEarlierReleases(@Nullable Duration retryAfter) {
    long mark = earlierReleases;
    earlierReleases = PendingReleases.NONE;
    leaveQueue();
    long limit = Nanos.after(startedAt, engine.commandTimeout().multipliedBy(2));
    timeout = engine.timers().at(limit, () -> giveUp(notAcquired(retryAfter)));
    queues
        .leases()
        .pendingReleases()
        .whenFinished(
            keys(),
            mark,
            () -> {
              if (state == State.QUEUED) {
                enqueue();
              }
            });
  }

  void onStoreFailure(StoreFailure failure) {
    if (failure.isTransient()) {
      retryOrFail(() -> storeError(failure));
    } else {
      fail(storeError(failure));
    }
  }

  /** Starts the backoff of a new head for which the previous head's refusal also applies. */
  void inheritRefusal() {
    retryOrFail(this::currentError);
  }

  private void retryOrFail(Supplier<LockException> reason) {
    if (isSingleAttempt()) {
      fail(reason.get());
    } else if (startWaiting() && !isBackingOff()) {
      RetryDriver driver = retryDriver();
      LockException error = reason.get();
      engine.dispatch(callbacks, () -> driver.onAttemptFailed(error));
    }
  }

  private RetryDriver retryDriver() {
    if (retryDriver == null) {
      retryDriver =
          new RetryDriver(
              options().retry(),
              engine.callbacks().asScheduler(callbacks),
              acquisition.context(),
              () -> engine.lock().run(this::onRetryDue),
              error -> engine.lock().run(() -> giveUp(error)));
    }
    return retryDriver;
  }

  private void onRetryDue() {
    if (queue != null) {
      queue.onRetryDue(this);
    }
  }

  private void stopWaiting() {
    if (admitted) {
      admitted = false;
      requireNonNull(queue).onAdmittedWaiterLeft();
    }
    queue = null;
    engine.timers().cancel(timeout);
    timeout = null;
    if (retryDriver != null) {
      engine.lock().afterUnlock(retryDriver::cancel);
      retryDriver = null;
    }
  }

  // Success

  /** Accepts a hold. The queue has already removed this request. */
  void onGranted(Hold granted) {
    stopWaiting();
    state = State.GRANTED;
    hold = granted;
    engine.dispatch(
        callbacks,
        () -> engine.lock().call(this::takeHandle).ifPresent(handle -> emit(handle, granted)));
  }

  private Optional<Lock> takeHandle() {
    if (engine.isClosed()) {
      onLockerClosed();
    }
    Hold granted = hold;
    if (granted == null) {
      return Optional.empty();
    }
    if (!granted.isValid()) {
      onEndedBeforeDelivery(granted);
      return Optional.empty();
    }
    hold = null;
    state = State.DELIVERED;
    queues.unregister(this);
    engine.observer().acquired(id(), keys(), waited(), attempts);
    return Optional.of(handleFactory.apply(granted));
  }

  /** Runs without the engine lock. */
  private void emit(Lock handle, Hold granted) {
    try {
      subscriber.onNext(handle);
    } catch (Throwable e) {
      // Reactor's operators rethrow fatal errors instead of signalling them.
      engine.lock().run(granted::release);
      subscriber.onError(e);
      return;
    }
    subscriber.onComplete();
  }

  private void onEndedBeforeDelivery(Hold granted) {
    // A single attempt is repeated only if its hold was revoked, not if it merely expired.
    boolean mayRetry = isSingleAttempt() ? granted.hasEnded() : engine.now() < waitDeadline();
    if (mayRetry) {
      hold = null;
      enqueue(); // Before the keys are given back, so that no younger waiter gets them.
      granted.abandon();
    } else {
      fail(Failures.forCaller("deliver the lock on", keys(), Failures.expiredBeforeDelivery()));
    }
  }

  // Failure and cancellation

  void onLockerClosed() {
    fail(Failures.closed(keys()));
  }

  /** Stops waiting with the given error, or with the outcome of the last attempt. */
  private void giveUp(@Nullable Throwable error) {
    if (state == State.QUEUED) {
      fail(error != null ? error : currentError());
    }
  }

  private void fail(Throwable error) {
    if (isPending()) {
      endWithoutLock(State.FAILED, error);
      engine.dispatch(callbacks, () -> emitFailure(error));
    }
  }

  /** Runs without the engine lock. */
  private void emitFailure(Throwable error) {
    if (engine.lock().call(() -> state == State.CANCELLED)) {
      return;
    }
    if (emptyIfBusy && error instanceof LockNotAcquiredException) {
      subscriber.onComplete();
    } else {
      subscriber.onError(error);
    }
  }

  private void onCancel() {
    if (isPending()) {
      endWithoutLock(
          State.CANCELLED, LockNotAcquiredException.cancelled(keys().asSet(), attempts, waited()));
    } else if (state != State.DELIVERED) {
      state = State.CANCELLED;
    }
  }

  private void endWithoutLock(State end, Throwable error) {
    state = end;
    queues.unregister(this);
    engine.observer().notAcquired(id(), keys(), waited(), attempts, error);
    if (hold != null) {
      engine.observer().abandoned(id(), keys());
      hold.abandon();
      hold = null;
    } else {
      leaveQueue();
    }
  }

  private void leaveQueue() {
    WaitQueue left = queue;
    stopWaiting();
    if (left != null) {
      left.remove(this);
    }
  }

  private LockException currentError() {
    WaitQueue current = requireNonNull(queue);
    LastResponse response = current.lastResponse();
    if (response.isBusy()) {
      return notAcquired(response.retryAfter(engine.now()));
    }
    StoreFailure failure = response.failure();
    if (failure != null) {
      return storeError(failure);
    }
    boolean neverAttempted = attempts == 0 && !current.isAwaitingStore();
    return neverAttempted
        ? notAcquired(null)
        : storeError(Failures.timeout(engine.commandTimeout()));
  }

  private LockException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(keys().asSet(), attempts, waited(), retryAfter);
  }

  private LockException storeError(StoreFailure failure) {
    return Failures.forCaller("lock", keys(), failure);
  }
}
