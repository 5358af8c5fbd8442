// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

/** The lock types that always wait in the store's queue, ordered by the start of their call. */
abstract class FifoStrategy implements WaitStrategy {

  private final QueueState state;

  FifoStrategy(QueueState state) {
    this.state = state;
  }

  final QueueState state() {
    return state;
  }

  @Override
  public final boolean isFifo() {
    return true;
  }

  @Override
  public final boolean needsEntry() {
    return !state.isSingleAttempt();
  }

  @Override
  public final long waitingSince(Waiter waiter) {
    return waiter.call().startedAt();
  }

  @Override
  public AttemptPlan planAttempt(Waiter waiter, Situation situation) {
    state.recallContention();
    boolean expectsRefusal = situation.isFirstAttempt() && isFarBack(waiter);
    boolean joins =
        needsEntry() && (expectsRefusal || situation.isTransfer() || state.mayJoinStoreQueue());
    return new AttemptPlan(
        new Queueing(false, joins, waitingSince(waiter)),
        !situation.isTransfer() && (expectsRefusal || state.isNotified()));
  }

  /** Returns whether earlier waiters of this locker alone will take all room on one of the keys. */
  boolean isFarBack(Waiter waiter) {
    return !state.isPrivate() && state.isBehindQueuesInStore(MAX_PLACES);
  }
}
