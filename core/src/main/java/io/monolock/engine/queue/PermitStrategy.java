// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * A semaphore: consecutive waiters talk to the store together, but once it is contended, no more
 * than the {@link PermitWindow} allows.
 */
final class PermitStrategy extends FifoStrategy {

  /** A waiter further back has time to be notified before its turn. */
  private static final int MAX_AHEAD_TO_PARK = 8;

  private final PermitWindow window;

  PermitStrategy(QueueState state) {
    super(state);
    this.window = new PermitWindow(!state.context().isPermitOrderApproximate());
  }

  @Override
  public int maxPlaces() {
    if (state().keys().size() > 1 && !state().hasSeenRoom()) {
      // Further entries would reserve keys that are free, unless grants show that all turn over.
      return Math.max(1, window.sizeForOrder(state().now()));
    }
    return state().isContended() ? window.size(state().now()) : MAX_PLACES;
  }

  @Override
  public boolean needsEntriesAtOnce() {
    return window.sizeForOrder(state().now()) > PermitWindow.MIN_IN_FIFO_ORDER;
  }

  @Override
  boolean isFarBack(Waiter waiter) {
    return waiter.options().permits() <= MAX_PLACES && super.isFarBack(waiter);
  }

  /** Weighted waiters do not park, because the store signals one waiter for each free permit. */
  @Override
  public boolean mayPark(LockOptions options, Grant.Busy refusal) {
    return options.weight() == 1
        && refusal.shared()
        && refusal.ahead() < Math.min(options.permits(), MAX_AHEAD_TO_PARK);
  }

  @Override
  public void onGranted(Queueing queueing, boolean afterRefusal) {
    window.onGranted(state().now(), afterRefusal);
  }

  @Override
  public long onUnsuccessful(Queueing queueing, long requestedAt, Grant.@Nullable Busy refusal) {
    window.onUnsuccessful();
    if (refusal != null) {
      window.onRoundTrip(state().now() - requestedAt);
    }
    return Nanos.NEVER;
  }
}
