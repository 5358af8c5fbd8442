// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

/**
 * Decides how many waiters for a contended semaphore talk to the store.
 *
 * <p>Once a waiter is refused, so are all behind it, whatever their weights. Their entries would
 * only cost commands. The window therefore has a fixed minimum, grows by one with each waiter that
 * is granted without a refusal, and loses half of that growth with each refusal.
 */
final class PermitWindow {

  /** The second entry keeps other processes from overtaking while the first is being replaced. */
  static final int FOR_FIFO_ORDER = 2;

  static final int FOR_APPROXIMATE_ORDER = 1;

  private final int minimum;
  private int growth;

  PermitWindow(int minimum) {
    this.minimum = minimum;
  }

  int size() {
    return minimum + growth;
  }

  void onGrantedAtOnce() {
    growth = Math.min(growth + 1, WaitStrategy.MAX_PLACES - minimum);
  }

  void onUnsuccessful() {
    growth /= 2;
  }
}
