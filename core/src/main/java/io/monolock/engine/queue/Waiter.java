// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.PendingReleases;
import io.monolock.engine.multikey.PartSequence;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The wait of a {@link Call} in one {@link WaitQueue}, for all its keys or for one of its parts. It
 * runs the caller's retry spec and time limit, and chooses the error if it gives up.
 */
final class Waiter implements PartSequence.PartWait {

  private static final long MAX_TIME_FOR_RESPONSE = MILLISECONDS.toNanos(250);

  private final EngineContext engine;
  private final WaitQueues queues;
  private final Call call;
  private final Acquisition acquisition;
  private final long requestedAt;

  private boolean queued;
  private long enqueuedAs;
  private int attempts;

  /** Whether the last attempt failed, so that the waiter needs the store and not the keys. */
  private boolean waitsAfterFailure;

  /** Whether the waiter could not be served at once. */
  private boolean admitted;

  /** For a single attempt, the mark of this locker's releases that were pending at its start. */
  private long earlierReleases = PendingReleases.NONE;

  // Whether and for how long the throttle delayed the first attempt, and when to give up after it.
  private boolean wasThrottled;
  private long throttledFor;
  private long responseDeadline;

  private @Nullable WaitQueue queue;
  private @Nullable RetryDriver retryDriver;
  private TimerWheel.@Nullable Timeout timeout;

  /** Creates a waiter that has the rank of its call. It starts with {@link #enqueue}. */
  Waiter(WaitQueues queues, Call call, Acquisition acquisition) {
    this.engine = queues.engine();
    this.queues = queues;
    this.call = call;
    this.acquisition = acquisition;
    this.requestedAt = engine.now();
    if (call.isSingleAttempt()) {
      earlierReleases = queues.leases().pendingReleases().mark(acquisition.keys());
    }
  }

  Call call() {
    return call;
  }

  /** Returns the keys and options to acquire, which may be only one part of the call's lock. */
  Acquisition acquisition() {
    return acquisition;
  }

  @Override
  public LockKeys keys() {
    return acquisition.keys();
  }

  LockOptions options() {
    return acquisition.options();
  }

  long arrival() {
    return call.arrival();
  }

  /** Returns whether only one token will do: the caller's, or that of its earlier parts. */
  boolean isBoundToToken() {
    return options().token().isPresent();
  }

  /** Returns whether the waiter was in its queue when the sequence number was drawn. */
  boolean wasQueuedBefore(long sequence) {
    return enqueuedAs < sequence;
  }

  @Override
  public long queueMovedAt() {
    return queue == null ? requestedAt : queue.movedAt();
  }

  /** Returns whether the retry spec has yet to allow the next attempt. */
  boolean isBackingOff() {
    return retryDriver != null && retryDriver.isBackingOff();
  }

  // Waiting

  /** Joins the queue, or joins it again with the original rank. */
  @Override
  public void enqueue() {
    enqueue(null);
  }

  /**
   * Joins the queue. A repeated attempt passes the holder's TTL from its earlier refusal, because a
   * new queue has no response yet.
   */
  private void enqueue(@Nullable Duration earlierRetryAfter) {
    queued = true;
    if (engine.isClosedTo(call.keys())) {
      call.fail(Failures.closed(call.keys()));
    } else if (call.isSingleAttempt() && queues.wouldOvertakeWaiter(this)) {
      Duration retryAfter = queues.retryAfter(keys());
      call.fail(notAcquired(retryAfter != null ? retryAfter : earlierRetryAfter));
    } else {
      if (!call.isSingleAttempt()) {
        giveUpAt(call.waitDeadline());
      }
      enqueuedAs = queues.nextSequence();
      queue = queues.queueFor(this);
      queue.add(this);
    }
  }

  private void giveUpAt(long time) {
    setTimeout(time, () -> giveUp(null));
  }

  private void setTimeout(long time, Runnable action) {
    engine.timers().cancel(timeout);
    timeout = engine.timers().at(time, action);
  }

  /**
   * Limits the time for which the throttle may delay the first attempt. The rest is left for the
   * response, or an overloaded locker would send each attempt just too late.
   */
  void onThrottled() {
    if (attempts > 0 || wasThrottled) {
      return;
    }
    wasThrottled = true;
    if (call.isSingleAttempt()) {
      // A single attempt has two command timeouts.
      long quarter = Nanos.of(engine.commandTimeout()) / 2;
      long sendBy = Math.max(requestedAt + 3 * quarter, call.storeRetryDeadline());
      responseDeadline = sendBy + quarter;
      giveUpAt(Math.min(sendBy, call.latestAttempt()));
    } else {
      responseDeadline = call.waitDeadline();
      long forResponse = Math.min(MAX_TIME_FOR_RESPONSE, (responseDeadline - requestedAt) / 10);
      setTimeout(responseDeadline - forResponse, this::giveUpIfOverloaded);
    }
  }

  /** A waiter for busy keys gets its whole time, because a local handoff could still serve it. */
  private void giveUpIfOverloaded() {
    if (currentError() instanceof LockStoreException error && error.isLimitExceeded()) {
      giveUp(error);
    } else {
      giveUpAt(responseDeadline);
    }
  }

  void countAttempt() {
    attempts++;
    call.countAttempt();
    if (attempts == 1 && wasThrottled) {
      throttledFor = engine.now() - requestedAt;
      giveUpAt(responseDeadline);
    }
  }

  /** Records that the waiter cannot be served at once. */
  void startWaiting() {
    if (!call.isSingleAttempt()) {
      boolean unused = admit();
    }
  }

  private boolean admit() {
    if (admitted || queue == null) {
      return admitted;
    }
    LockStoreException limitExceeded = queue.tryAdmitWaiter();
    if (limitExceeded != null) {
      // Failing in this transition would cascade recursively through the waiters behind.
      engine.dispatch(call.callbacks(), () -> engine.lock().run(() -> giveUp(limitExceeded)));
      return false;
    }
    admitted = true;
    call.onWaiting();
    return true;
  }

  void onRefused(@Nullable Duration retryAfter) {
    waitsAfterFailure = false;
    if (earlierReleases == PendingReleases.NONE) {
      retryOrFail(() -> notAcquired(retryAfter));
    } else {
      repeatAfterEarlierReleases(retryAfter);
    }
  }

  /**
   * The refusal stands only if these releases outlast the time limit of a single attempt, and the
   * call has given back no grant of its own.
   */
  private void repeatAfterEarlierReleases(@Nullable Duration retryAfter) {
    long mark = earlierReleases;
    earlierReleases = PendingReleases.NONE;
    long since = admitted ? engine.now() : requestedAt; // The wait for the store does not count.
    leaveQueue();
    long limit = Nanos.after(since, engine.commandTimeout().multipliedBy(2));
    setTimeout(
        limit, () -> giveUp(call.hasMissedReply() ? storeTimeout() : notAcquired(retryAfter)));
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
    if (queue == null) {
      engine.lock().afterUnlock(() -> refuseIfInsideOwnLock(retryAfter));
    }
  }

  /** The release of an enclosing scope would wait for this call. */
  private void refuseIfInsideOwnLock(@Nullable Duration retryAfter) {
    if (call.isExcludedByOwnLock()) {
      engine.lock().run(() -> giveUp(notAcquired(retryAfter)));
    }
  }

  void onStoreFailure(StoreFailure failure) {
    waitsAfterFailure = true;
    if (!failure.isTransient()) {
      call.fail(storeError(failure));
    } else if (call.isSingleAttempt() && engine.now() < call.storeRetryDeadline()) {
      // The place keeps its token, so a retry finds the keys of an attempt whose reply was lost.
      giveUpAt(call.storeRetryDeadline());
      retry(() -> storeError(failure));
    } else {
      retryOrFail(() -> storeError(failure));
    }
  }

  /** Starts the backoff of a new head to which the previous head's refusal also applies. */
  void inheritRefusal() {
    waitsAfterFailure = requireNonNull(queue).lastResponse().failure() != null;
    retryOrFail(this::currentError);
  }

  private void retryOrFail(Supplier<LockException> reason) {
    if (call.isSingleAttempt()) {
      call.fail(reason.get());
    } else {
      retry(reason);
    }
  }

  private void retry(Supplier<LockException> reason) {
    if (admit() && !isBackingOff()) {
      RetryDriver driver = retryDriver();
      LockException error = reason.get();
      engine.dispatch(call.callbacks(), () -> driver.onAttemptFailed(error));
    }
  }

  private RetryDriver retryDriver() {
    if (retryDriver == null) {
      retryDriver =
          new RetryDriver(
              options().retry(),
              engine.callbacks().asScheduler(call.callbacks()),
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
      if (!waitsAfterFailure) {
        call.addBusyTime(engine.now() - requestedAt);
      }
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

  /** Accepts a hold. The queue has already removed the waiter. */
  void onGranted(Hold granted) {
    stopWaiting();
    queued = false;
    call.onGranted(granted);
  }

  /** Stops waiting with the given error, or with the outcome of the last attempt. */
  private void giveUp(@Nullable Throwable error) {
    if (queued) {
      if (queue != null) {
        queue.onWaiterGaveUp();
      }
      call.fail(error != null ? error : currentError());
    }
  }

  /** Stops waiting because the call has ended or is giving its parts back. */
  @Override
  public void withdraw() {
    // A single attempt continues after a withdrawal only if a part got no final answer in time. The
    // flag prevents its own released parts from being reported as a busy lock.
    call.setMissedReply(call.isSingleAttempt());
    queued = false;
    leaveQueue();
  }

  @Override
  public void replaceWith(PartSequence.PartWait next) {
    queued = false;
    WaitQueue left = queue;
    call.setMissedReply(!admitted || requireNonNull(left).lastResponse().failure() != null);
    stopWaiting();
    next.enqueue();
    if (left != null) {
      left.remove(this);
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
    StoreFailure failure = response.failure();
    if (failure != null) {
      return storeError(failure);
    }
    if (call.hasMissedReply() && !response.isBusyForCertain()) {
      return storeTimeout(); // The call may have waited only for a grant that it gave back.
    }
    if (response.isBusy()) {
      return notAcquired(response.retryAfter(engine.now()));
    }
    if (call.busyTime() > engine.now() - requestedAt) {
      return notAcquired(Duration.ZERO); // Most of the time went to busy keys.
    }
    boolean neverAttempted = attempts == 0 && !current.isAwaitingStore();
    boolean earlierWaitersWereServed = response.receivedAt() >= requestedAt;
    if (neverAttempted || earlierWaitersWereServed) {
      return notAcquired(null);
    }
    boolean wasDelayed =
        current.throttle().isDeferred(current) || 2 * throttledFor > engine.now() - requestedAt;
    return wasDelayed && current.throttle().isStoreRespondingSince(requestedAt)
        ? LockStoreException.overloaded(call.keys().asSet(), call.waited(), attempts > 0)
        : storeTimeout();
  }

  private LockException storeTimeout() {
    return storeError(
        call.isSingleAttempt()
            ? Failures.timeout(engine.commandTimeout())
            : Failures.noReplyWithin("waitAtMost", options().waitAtMost()));
  }

  private LockException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(call.keys().asSet(), attempts, call.waited(), retryAfter);
  }

  private LockException storeError(StoreFailure failure) {
    return Failures.forCaller("lock", call.keys(), failure);
  }
}
