// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockNotAcquiredException;
import java.util.List;

/**
 * An outage is not reported as "busy". Once an attempt of a wait queue has gone unanswered, its
 * waiters and the single attempts behind them get that result only while a lease that the store has
 * reported still runs. A lease that their own locker has released does not count.
 */
final class BusyResult extends Invariant {

  /** The longest time between a decision of a responsive locker and its signal. */
  private final long signalDelay;

  BusyResult(Checker checker) {
    super(checker);
    this.signalDelay = 4 * checker.settings.maxSchedulingDelay() + 1;
  }

  @Override
  void ended(Call call) {
    boolean isBusy =
        call.error instanceof LockNotAcquiredException
            || (call.kind == Call.Kind.TRY_ACQUIRE && call.completed);
    if (isBusy
        && !call.hasLock()
        && !checker.spansSlots(call)
        && !call.instance.process().wasSuspended() // Its clock has not counted that time.
        && !checker.isFullyHealthy(call.instance, 0)) {
      // By then, the other waiters that had left the queue have been signalled.
      checker.world.inBackground(2 * signalDelay, () -> check(call));
    }
  }

  private void check(Call call) {
    long decidedAfter = call.isSingleAttempt() ? call.requestedAt : call.endedAt - signalDelay;
    List<Attempt> attempts = checker.attempts.ofQueue(call);
    Attempt unanswered =
        attempts.stream()
            .filter(attempt -> attempt.unansweredAt() < decidedAfter)
            .reduce((earlier, later) -> later)
            .orElse(null);
    if (unanswered == null
        || !checker.isResponsiveSince(call.instance, unanswered.sentAt)
        || attempts.stream().anyMatch(attempt -> attempt.isAnsweredSince(unanswered.sentAt))
        || !isQueueAlive(unanswered, call)
        || attempts.stream().anyMatch(attempt -> isOfAnotherHolder(attempt, decidedAfter))
        || mayBePartOfPendingLock(call, decidedAfter)
        || hasLocalHolder(call, decidedAfter)) {
      return;
    }
    violated(
        (call.isSingleAttempt() ? "a single attempt" : "a waiter")
            + " is refused in an outage"
            + checker.settings.kind(),
        call.keys.asList().get(0),
        call + " after the attempt of " + unanswered.call);
  }

  /** A queue forgets its responses with its last waiter. */
  private boolean isQueueAlive(Attempt unanswered, Call call) {
    return unanswered.call == call
        || (unanswered.call.endedAt > call.requestedAt + signalDelay
            && !unanswered.call.hasLock()
            && !checker.spansSlots(unanswered.call));
  }

  private boolean isOfAnotherHolder(Attempt refusal, long time) {
    return refusal.reportsLeaseUntil(time)
        && (refusal.wasBehindWaiters()
            || refusal.holders.isEmpty()
            || !refusal.holders.stream()
                .map(checker::history)
                .allMatch(
                    history ->
                        !history.isTokenSupplied
                            && !history.handles.isEmpty()
                            && history.handles.stream()
                                .allMatch(
                                    handle ->
                                        handle.instance() == refusal.call.instance
                                            && isFreedBy(handle, time))));
  }

  /** A call across slots holds some keys before it has a lock, perhaps through a local handoff. */
  private boolean mayBePartOfPendingLock(Call call, long time) {
    return checker.calls.stream()
        .filter(other -> other.instance == call.instance && other.keys.overlaps(call.keys))
        .anyMatch(
            other ->
                (other.wantsLock() || other.isSingleAttempt())
                    && checker.spansSlots(other)
                    && other.requestedAt <= time
                    && other.endedAt >= time);
  }

  private boolean hasLocalHolder(Call call, long time) {
    return checker.tokens.values().stream()
        .flatMap(history -> history.handles.stream())
        .filter(handle -> handle.instance() == call.instance && handle.keys.overlaps(call.keys))
        .filter(
            handle ->
                handle.invalidSince == 0
                    || time
                        < handle.invalidSince + checker.settings.largestTtl().toNanos() / 100 * 101)
        .anyMatch(handle -> !isFreedBy(handle, time));
  }

  private boolean isFreedBy(Handle handle, long time) {
    return handle.wasValidAtRelease
        && handle.invalidSince != 0
        && handle.invalidSince < time
        && handle.keepFor == 0
        && handle.options().holdAtLeast().isZero();
  }
}
