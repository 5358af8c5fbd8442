// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;

/**
 * Decides how many attempts a wait queue may have in flight for waiters that can hold its keys
 * together.
 *
 * <p>A grant to a reader opens the window fully. Permits may be scarce, so their window opens with
 * the second free permit and grows by one with each further one. Any refusal closes the window, and
 * the queue then attempts only for its head.
 */
final class SharedWindow {

  private static final int MAX_SIZE = 32;

  /** One below zero, so that the first free permit leaves the window without room. */
  private static final int CLOSED = -1;

  private int size = CLOSED;
  private int permits;
  private boolean othersQueued;

  /** Returns the lock mode, as a number of permits, of the waiters that may use the window. */
  int permits() {
    return permits;
  }

  boolean hasRoom(int inFlight) {
    return inFlight < size;
  }

  /**
   * Returns whether a released permit may be transferred while earlier waiters are still being
   * served. It must not if that could overtake another process.
   */
  boolean allowsConcurrentTransfer(boolean earlierWaitersBeingServed) {
    return !othersQueued && (size > 0 || earlierWaitersBeingServed);
  }

  /**
   * Handles a grant of a read lock or a permit.
   *
   * @param transferred whether the permit came from a local holder instead of being free
   * @param othersQueued whether the store's queue has other waiters
   */
  void onGranted(int permits, boolean transferred, boolean othersQueued) {
    this.othersQueued = othersQueued;
    boolean reader = permits == LockOptions.UNLIMITED;
    if (reader || !(othersQueued || transferred)) {
      this.permits = permits;
      size = reader ? MAX_SIZE : Math.min(MAX_SIZE, size + 1);
    }
  }

  void onTransferRefused() {
    othersQueued = true;
  }

  void close() {
    size = CLOSED;
  }
}
