// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.LockException;
import io.monolock.LockNotAcquiredException;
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
 * A waiter in a {@link WaitQueue}, for all keys of a {@link Call} or for one of its parts. It runs
 * the caller's retry spec and time limit, and chooses the error if it gives up.
 */
final class AcquireRequest implements Waiter, PartSequence.Request {

  /** Receives the outcome of a request, under the engine lock. */
  interface Listener {

    /** Reports that the request cannot be served at once. */
    void onWaiting();

    void onGranted(Hold granted);

    /** Reports that the request has given up. The listener must withdraw it. */
    void fail(Throwable error);

    void onAttemptAbandoned(AcquireRequest request);
  }

  private final EngineContext engine;
  private final WaitQueues queues;
  private final Call call;
  private final Listener listener;
  private final Acquisition acquisition;
  private final long requestedAt;

  private boolean queued;
  private long enqueuedAs;
  private int attempts;

  /** Whether the last attempt failed, so that the request waits for the store and not the keys. */
  private boolean waitsAfterFailure;

  /** Whether the request counts toward the {@link WaitLimits}. */
  private boolean admitted;

  /** For a single attempt, the mark of this locker's releases that were pending at its start. */
  private long earlierReleases = PendingReleases.NONE;

  private @Nullable WaitQueue queue;
  private @Nullable RetryDriver retryDriver;
  private TimerWheel.@Nullable Timeout timeout;

  /** Creates a request that has the rank of its caller. It starts with {@link #enqueue}. */
  AcquireRequest(WaitQueues queues, Call call, Acquisition acquisition, Listener listener) {
    this.engine = queues.context().engine();
    this.queues = queues;
    this.call = call;
    this.listener = listener;
    this.acquisition = acquisition;
    this.requestedAt = engine.now();
    if (call.isSingleAttempt()) {
      earlierReleases = queues.leases().pendingReleases().mark(acquisition.keys());
    }
  }

  @Override
  public Call call() {
    return call;
  }

  @Override
  public Acquisition acquisition() {
    return acquisition;
  }

  @Override
  public LockKeys keys() {
    return acquisition.keys();
  }

  @Override
  public boolean wasQueuedBefore(long sequence) {
    return enqueuedAs < sequence;
  }

  @Override
  public long queueMovedAt() {
    return queue == null ? requestedAt : queue.state().movedAt();
  }

  @Override
  public boolean isBackingOff() {
    return retryDriver != null && retryDriver.isBackingOff();
  }

  // Waiting

  /** Joins the queue, or joins it again with the original rank. */
  @Override
  public void enqueue() {
    enqueue(null);
  }

  /**
   * A new queue has no response yet, so a repeated attempt brings the TTL that it was refused with.
   */
  private void enqueue(@Nullable Duration earlierRetryAfter) {
    queued = true;
    if (engine.isClosed()) {
      listener.fail(Failures.closed(call.keys()));
    } else if (call.isSingleAttempt() && queues.wouldOvertakeWaiter(this)) {
      Duration retryAfter = queues.retryAfter(keys());
      listener.fail(notAcquired(retryAfter != null ? retryAfter : earlierRetryAfter));
    } else {
      if (!call.isSingleAttempt()) {
        giveUpAt(call.waitDeadline());
      }
      enqueuedAs = queues.context().nextSequence();
      queue = queues.queueFor(this);
      queue.add(this);
    }
  }

  private void giveUpAt(long time) {
    engine.timers().cancel(timeout);
    timeout = engine.timers().at(time, () -> giveUp(null));
  }

  @Override
  public void countAttempt() {
    attempts++;
    call.countAttempt();
  }

  @Override
  public void startWaiting() {
    if (!call.isSingleAttempt()) {
      boolean unused = admit();
    }
  }

  private boolean admit() {
    if (admitted || queue == null) {
      return admitted;
    }
    LockStoreException limitExceeded = queue.state().tryAdmitWaiter();
    if (limitExceeded != null) {
      // Failing in this transition would cascade recursively through the waiters behind.
      engine.dispatch(call.callbacks(), () -> engine.lock().run(() -> giveUp(limitExceeded)));
      return false;
    }
    admitted = true;
    listener.onWaiting();
    return true;
  }

  @Override
  public void onRefused(@Nullable Duration retryAfter) {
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
    timeout =
        engine
            .timers()
            .at(
                limit,
                () -> giveUp(call.hasMissedReply() ? storeTimeout() : notAcquired(retryAfter)));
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

  @Override
  public void onStoreFailure(StoreFailure failure) {
    waitsAfterFailure = true;
    if (!failure.isTransient()) {
      listener.fail(storeError(failure));
    } else if (call.isSingleAttempt() && engine.now() < call.storeRetryDeadline()) {
      // The place keeps its token, so a retry finds the keys of an attempt whose reply was lost.
      giveUpAt(call.storeRetryDeadline());
      retry(() -> storeError(failure));
    } else {
      retryOrFail(() -> storeError(failure));
    }
  }

  @Override
  public void inheritRefusal() {
    waitsAfterFailure = requireNonNull(queue).state().lastResponse().failure() != null;
    retryOrFail(this::currentError);
  }

  private void retryOrFail(Supplier<LockException> reason) {
    if (call.isSingleAttempt()) {
      listener.fail(reason.get());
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
      requireNonNull(queue).state().onAdmittedWaiterLeft();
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

  @Override
  public void onGranted(Hold granted) {
    stopWaiting();
    queued = false;
    listener.onGranted(granted);
  }

  /** Stops waiting with the given error, or with the outcome of the last attempt. */
  private void giveUp(@Nullable Throwable error) {
    if (queued) {
      listener.fail(error != null ? error : currentError());
    }
  }

  /** Stops waiting because the caller has failed or cancelled. */
  @Override
  public void withdraw() {
    call.setMissedReply(call.isSingleAttempt()); // It goes on only if it has not been refused.
    queued = false;
    leaveQueue();
  }

  @Override
  public void replaceWith(PartSequence.Request next) {
    queued = false;
    WaitQueue left = queue;
    call.setMissedReply(!admitted || requireNonNull(left).state().lastResponse().failure() != null);
    stopWaiting();
    next.enqueue();
    if (left != null) {
      left.remove(this);
    }
  }

  @Override
  public void onAttemptAbandoned() {
    listener.onAttemptAbandoned(this);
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
    LastResponse response = current.state().lastResponse();
    StoreFailure failure = response.failure();
    if (failure != null) {
      return storeError(failure);
    }
    if (call.hasMissedReply() && !current.state().isBusyForCertain()) {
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
    return neverAttempted || earlierWaitersWereServed ? notAcquired(null) : storeTimeout();
  }

  private LockException storeTimeout() {
    return storeError(Failures.timeout(engine.commandTimeout()));
  }

  private LockException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(call.keys().asSet(), attempts, call.waited(), retryAfter);
  }

  private LockException storeError(StoreFailure failure) {
    return Failures.forCaller("lock", call.keys(), failure);
  }
}
