// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

/**
 * A read lock. Readers all enter or none does, so the first waits alone, and the others follow its
 * grant. They need another round trip in any case, so none parks.
 */
final class ReaderStrategy extends FifoStrategy {

  ReaderStrategy(QueueState state) {
    super(state);
  }

  @Override
  public boolean competesWithOwnType() {
    return false;
  }

  @Override
  public int maxPlaces() {
    return state().hasSeenRoom() ? MAX_PLACES : 1;
  }

  @Override
  public AttemptPlan planAttempt(Waiter waiter, Situation situation) {
    AttemptPlan plan = super.planAttempt(waiter, situation);
    return situation.isFirstPlace() ? plan : new AttemptPlan(plan.queueing(), false);
  }

  @Override
  boolean isFarBack(Waiter waiter) {
    return false;
  }
}
