// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A waiter in a {@link WaitQueue}. It waits on behalf of an {@link AcquireSubscription}, for all
 * keys of the lock or for one of its parts.
 */
final class AcquireRequest {

  private final EngineContext engine;
  private final WaitQueues queues;
  private final AcquireSubscription caller;
  private final Acquisition acquisition;
  private final long requestedAt;

  /** How long the caller took for earlier parts, if it had to wait for any of them. */
  private final long earlierWait;

  private boolean queued;
  private long enqueuedAs;
  private int attempts;

  /** Whether the request counts toward the {@link WaitLimits}. */
  private boolean admitted;

  /** For a single attempt, the mark of this locker's releases that were pending at its start. */
  private long earlierReleases = PendingReleases.NONE;

  private @Nullable WaitQueue queue;
  private @Nullable RetryDriver retryDriver;
  private TimerWheel.@Nullable Timeout timeout;

  /** Creates a request that has the rank of its caller. It starts with {@link #enqueue}. */
  AcquireRequest(WaitQueues queues, AcquireSubscription caller, Acquisition acquisition) {
    this.engine = queues.engine();
    this.queues = queues;
    this.caller = caller;
    this.acquisition = acquisition;
    this.earlierWait = caller.hasWaited() ? caller.waited().toNanos() : Nanos.PAST;
    this.requestedAt = engine.now();
    if (caller.isSingleAttempt()) {
      earlierReleases = queues.leases().pendingReleases().mark(acquisition.keys());
    }
  }

  Acquisition acquisition() {
    return acquisition;
  }

  LockKeys keys() {
    return acquisition.keys();
  }

  LockOptions options() {
    return acquisition.options();
  }

  LockStore store() {
    return caller.store();
  }

  /** Returns the caller-supplied token, if any. */
  @Nullable String token() {
    return caller.suppliedToken();
  }

  /** Returns whether only one token will do: the caller's, or that of its earlier parts. */
  boolean isBoundToToken() {
    return options().token().isPresent();
  }

  int permits() {
    return options().permits();
  }

  /**
   * Returns whether both requests need the same room, so that either could use the other's turn.
   */
  boolean needsSameRoomAs(AcquireRequest other) {
    return permits() == other.permits() && options().weight() == other.options().weight();
  }

  boolean isReader() {
    return options().shared();
  }

  boolean isSingleAttempt() {
    return caller.isSingleAttempt();
  }

  long startedAt() {
    return caller.startedAt();
  }

  /** Returns the sequence number that orders all requests of the locker by age. */
  long arrival() {
    return caller.arrival();
  }

  /** Returns whether the request was in its queue when the sequence number was drawn. */
  boolean wasQueuedBefore(long sequence) {
    return enqueuedAs < sequence;
  }

  /** Returns when the request last came closer to its turn, or its queue was created. */
  long queueMovedAt() {
    return queue == null ? requestedAt : queue.movedAt();
  }

  boolean isDelivered() {
    return caller.isDelivered();
  }

  /** Returns whether the request is waiting for its retry spec to allow the next attempt. */
  boolean isBackingOff() {
    return retryDriver != null && retryDriver.isBackingOff();
  }

  // Waiting

  /** Joins the queue, or joins it again with the original rank. */
  void enqueue() {
    enqueue(null);
  }

  /**
   * A new queue has no response yet, so a repeated attempt brings the TTL that it was refused with.
   */
  private void enqueue(@Nullable Duration earlierRetryAfter) {
    queued = true;
    if (engine.isClosed()) {
      caller.onLockerClosed();
    } else if (isSingleAttempt() && queues.wouldOvertakeWaiter(this)) {
      Duration retryAfter = queues.retryAfter(keys());
      caller.fail(notAcquired(retryAfter != null ? retryAfter : earlierRetryAfter));
    } else {
      if (!isSingleAttempt()) {
        giveUpAt(caller.waitDeadline());
      }
      enqueuedAs = queues.nextSequence();
      queue = queues.queueFor(this);
      queue.add(this);
    }
  }

  private void giveUpAt(long time) {
    engine.timers().cancel(timeout);
    timeout = engine.timers().at(time, () -> giveUp(null));
  }

  void countAttempt() {
    attempts++;
    caller.countAttempt();
  }

  /** Records that the request cannot be served at once, and returns whether it may wait. */
  boolean startWaiting() {
    return !isSingleAttempt() && admit();
  }

  private boolean admit() {
    if (admitted || queue == null) {
      return admitted;
    }
    LockStoreException limitExceeded = queue.tryAdmitWaiter();
    if (limitExceeded != null) {
      // Failing in this transition would cascade recursively through the waiters behind.
      engine.dispatch(caller.callbacks(), () -> engine.lock().run(() -> giveUp(limitExceeded)));
      return false;
    }
    admitted = true;
    caller.onWaiting();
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
    long since = admitted ? engine.now() : requestedAt; // The wait for the store does not count.
    leaveQueue();
    long limit = Nanos.after(since, engine.commandTimeout().multipliedBy(2));
    timeout = engine.timers().at(limit, () -> giveUp(notAcquired(retryAfter)));
    queues
        .leases()
        .pendingReleases()
        .whenFinished(
            keys(),
            mark,
            () -> {
              if (queued) {
                enqueue(retryAfter);
              }
            });
  }

  void onStoreFailure(StoreFailure failure) {
    if (!failure.isTransient()) {
      caller.fail(storeError(failure));
    } else if (isSingleAttempt() && engine.now() < caller.storeRetryDeadline()) {
      // The place keeps its token, so a retry finds the keys of an attempt whose reply was lost.
      giveUpAt(caller.storeRetryDeadline());
      retry(() -> storeError(failure));
    } else {
      retryOrFail(() -> storeError(failure));
    }
  }

  /** Starts the backoff of a new head for which the previous head's refusal also applies. */
  void inheritRefusal() {
    retryOrFail(this::currentError);
  }

  private void retryOrFail(Supplier<LockException> reason) {
    if (isSingleAttempt()) {
      caller.fail(reason.get());
    } else {
      retry(reason);
    }
  }

  private void retry(Supplier<LockException> reason) {
    if (admit() && !isBackingOff()) {
      RetryDriver driver = retryDriver();
      LockException error = reason.get();
      engine.dispatch(caller.callbacks(), () -> driver.onAttemptFailed(error));
    }
  }

  private RetryDriver retryDriver() {
    if (retryDriver == null) {
      retryDriver =
          new RetryDriver(
              options().retry(),
              engine.callbacks().asScheduler(caller.callbacks()),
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

  // Ending

  /** Accepts a hold. The queue has already removed this request. */
  void onGranted(Hold granted) {
    stopWaiting();
    queued = false;
    caller.onGranted(granted);
  }

  /** Stops waiting with the given error, or with the outcome of the last attempt. */
  private void giveUp(@Nullable Throwable error) {
    if (queued) {
      caller.fail(error != null ? error : currentError());
    }
  }

  /** Stops waiting because the caller has failed or cancelled. */
  void withdraw() {
    queued = false;
    leaveQueue();
  }

  /** Withdraws in favor of another request of the caller, so that the queue keeps its position. */
  void replaceWith(AcquireRequest next) {
    queued = false;
    WaitQueue left = queue;
    stopWaiting();
    next.enqueue();
    if (left != null) {
      left.remove(this);
    }
  }

  void onAttemptAbandoned() {
    caller.onAttemptAbandoned(this);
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
    if (earlierWait > engine.now() - requestedAt) {
      return notAcquired(Duration.ZERO); // Most of the time went to busy keys.
    }
    boolean neverAttempted = attempts == 0 && !current.isAwaitingStore();
    boolean earlierWaitersWereServed = response.receivedAt() >= requestedAt;
    return neverAttempted || earlierWaitersWereServed
        ? notAcquired(null)
        : storeError(Failures.timeout(engine.commandTimeout()));
  }

  private LockException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(
        caller.keys().asSet(), attempts, caller.waited(), retryAfter);
  }

  private LockException storeError(StoreFailure failure) {
    return Failures.forCaller("lock", caller.keys(), failure);
  }
}
