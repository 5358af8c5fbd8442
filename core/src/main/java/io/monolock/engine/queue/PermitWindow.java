// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.internal.GrantDecay;
import io.monolock.internal.GrantDecay.Count;

/**
 * Decides how many waiters for a contended semaphore talk to the store. Times are in nanoseconds.
 *
 * <p>Once a waiter is refused, so are all behind it, whatever their weights. Their entries would
 * only cost commands. The window therefore has a small minimum, and only grants widen it:
 *
 * <ul>
 *   <li>While there is room, it grows by one with each waiter that is granted without a refusal. It
 *       loses half of that growth with each refusal.
 *   <li>In FIFO order, it has an entry for each of the locker's recent grants. Otherwise a busy
 *       locker would use up its entries faster than it can replace them, and be overtaken.
 * </ul>
 */
final class PermitWindow {

  /** The second entry keeps other processes from overtaking while the first is being replaced. */
  static final int MIN_IN_FIFO_ORDER = 2;

  // A grant is recent for a little longer than it takes to replace an entry: two round trips and a
  // wake-up gap. Much longer, and the entries of evenly loaded lockers would double the scripts.
  private static final int RECENT_ROUND_TRIPS = 3;

  private final boolean isFifo;
  private int growth;
  private final GrantDecay decay = new GrantDecay(RECENT_ROUND_TRIPS);
  private Count grants = Count.NONE;

  PermitWindow(boolean isFifo) {
    this.isFifo = isFifo;
  }

  int size(long now) {
    return Math.max(minimum() + growth, sizeForOrder(now));
  }

  /** Returns the number of entries that recent grants call for, which can be 0. */
  int sizeForOrder(long now) {
    return isFifo ? Math.min(decay.recent(grants, now), WaitStrategy.MAX_PLACES) : 0;
  }

  private int minimum() {
    return isFifo ? MIN_IN_FIFO_ORDER : 1;
  }

  void onGranted(long now, boolean afterRefusal) {
    grants = decay.plusGrant(grants, now);
    if (!afterRefusal) {
      growth = Math.min(growth + 1, WaitStrategy.MAX_PLACES - minimum());
    }
  }

  void onUnsuccessful() {
    growth /= 2;
  }

  void onRoundTrip(long measured) {
    decay.onRoundTrip(measured);
  }
}
