// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;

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
        && a.initialTtl().equals(b.initialTtl())
        && a.metadata().equals(b.metadata())
        && a.fenced() == b.fenced();
  }

  /** Returns whether both requests are for the same kind of shared lock. */
  static boolean mayHoldTogether(LockOptions a, LockOptions b) {
    return a.permits() > 1 && a.permits() == b.permits();
  }
}
