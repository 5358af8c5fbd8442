// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockStoreException;
import io.monolock.store.LockKeys;
import org.jspecify.annotations.Nullable;

/** Bounds the memory that waiting callers can occupy in one locker. */
public final class WaitLimits {

  private final int maxWaiters;
  private final int maxKeySets;
  private int waiters;
  private int keySets;

  public WaitLimits(int maxWaiters, int maxKeySets) {
    this.maxWaiters = maxWaiters;
    this.maxKeySets = maxKeySets;
  }

  /** Counts a waiter and returns null, or returns the error for the limit that it would exceed. */
  @Nullable LockStoreException tryAdd(LockKeys keys, boolean firstInQueue) {
    if (waiters >= maxWaiters) {
      return LockStoreException.limitExceeded(keys.asSet(), "maxWaiters", maxWaiters);
    }
    if (firstInQueue) {
      if (keySets >= maxKeySets) {
        return LockStoreException.limitExceeded(keys.asSet(), "maxAwaitedKeySets", maxKeySets);
      }
      keySets++;
    }
    waiters++;
    return null;
  }

  void remove(boolean lastInQueue) {
    waiters--;
    if (lastInQueue) {
      keySets--;
    }
  }
}
