// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import java.util.ArrayList;
import java.util.List;

/** Compares the requests of different callers. */
final class Compatibility {

  private Compatibility() {}

  /** Returns whether either request could use the other's turn. */
  static boolean needSameRoom(LockOptions a, LockOptions b) {
    return a.permits() == b.permits() && a.weight() == b.weight();
  }

  /** Returns whether the store would refuse both requests under the same conditions. */
  static boolean isSameMode(LockOptions a, LockOptions b) {
    return needSameRoom(a, b) && a.fair() == b.fair();
  }

  /** Returns whether one lease could serve both requests. */
  static boolean mayShareLease(LockOptions a, LockOptions b) {
    return isSameMode(a, b) && a.token().equals(b.token());
  }

  /** Returns whether both requests would write the same data to the store. */
  static boolean isInterchangeable(LockOptions a, LockOptions b) {
    return mayShareLease(a, b)
        && a.ttl().equals(b.ttl())
        && a.metadata().equals(b.metadata())
        && a.fenced() == b.fenced();
  }

  /** Returns whether both requests are for the same kind of shared lock. */
  static boolean mayHoldTogether(LockOptions a, LockOptions b) {
    return a.permits() > 1 && a.permits() == b.permits();
  }

  /** Returns the head and the following waiters that could hold the keys with it, up to a limit. */
  static List<Waiter> firstHolders(WaiterList waiters, int limit) {
    List<Waiter> holders = new ArrayList<>(Math.min(waiters.size(), limit));
    int weight = 0;
    for (Waiter waiter : waiters) {
      LockOptions options = waiter.options();
      weight += options.weight();
      if (!holders.isEmpty()
          && (holders.size() >= limit
              || !mayHoldTogether(options, holders.get(0).options())
              || weight > options.permits())) {
        break;
      }
      holders.add(waiter);
    }
    return holders;
  }
}
