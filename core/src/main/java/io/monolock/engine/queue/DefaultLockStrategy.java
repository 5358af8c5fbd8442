// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.multikey.OverlappingQueue;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * A default exclusive lock: processes take turns, and each turn is a {@link TimeSlice}. {@link
 * QueueingPolicy} decides when the locker queues in the store for its next turn.
 *
 * <p>No waiter parks, because a key that is never free would starve clients that ignore the queue.
 */
final class DefaultLockStrategy implements WaitStrategy {

  private final QueueState state;
  private final TimeSlice timeSlice;
  private final QueueingPolicy policy;

  DefaultLockStrategy(QueueState state, TimeSlice timeSlice) {
    this.state = state;
    this.timeSlice = timeSlice;
    this.policy = new QueueingPolicy(state.context().fairView(), state.keys().size());
  }

  @Override
  public boolean isFifo() {
    return false;
  }

  @Override
  public boolean needsEntry() {
    return !state.isSingleAttempt()
        && !state.isHeldLocally()
        && policy.joins(state.isNotified(), state.rival() != null, state.now());
  }

  /** The entry belongs to the locker, which goes to the back after each turn. */
  @Override
  public long waitingSince(Waiter waiter) {
    return policy.queuedSince();
  }

  @Override
  public AttemptPlan planAttempt(Waiter waiter, Situation situation) {
    long now = state.now();
    long sliceStartedAt =
        situation.isTransfer() || state.isHeldLocally()
            ? RecentSlices.NEW
            : state.context().recentSlices().resume(state.keys(), timeSlice, now);
    boolean sliceIsOver = sliceStartedAt == RecentSlices.OVER;
    if (sliceIsOver) {
      state.recallContention(); // An attempt that continues the slice must be a plain one.
    }
    OverlappingQueue rival = state.rival();
    boolean isOutOfTurn = sliceIsOver || (rival != null && rival.isInStoreQueue());
    boolean joins = !situation.isTransfer() && state.mayJoinStoreQueue() && needsEntry();
    return new AttemptPlan(
        policy.choose(joins, isOutOfTurn, now),
        !situation.isTransfer() && state.isNotified(),
        sliceIsOver ? RecentSlices.NEW : sliceStartedAt);
  }

  @Override
  public void onGranted(Queueing queueing, boolean afterRefusal) {
    policy.onGranted(queueing);
  }

  @Override
  public long onUnsuccessful(Queueing queueing, long requestedAt, Grant.@Nullable Busy refusal) {
    if (refusal == null) {
      return Nanos.NEVER;
    }
    if (!state.isHeldLocally()) {
      timeSlice.onRefused(requestedAt, state.now());
    }
    return policy.onRefused(queueing, refusal, state.rival() != null, state.now());
  }

  @Override
  public boolean onRejected(Queueing queueing, boolean isTransient) {
    return policy.onRejected(queueing, isTransient, state.now());
  }

  void onChangeNotified() {
    policy.onChangeNotified();
  }

  void forgetPosition() {
    policy.reset();
  }
}
