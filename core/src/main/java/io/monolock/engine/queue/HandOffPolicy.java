// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.Nanos;

/** Decides whether a grant that was requested for one caller is good enough for another. */
final class HandOffPolicy {

  private static final long MAX_GRANT_AGE = MILLISECONDS.toNanos(100);

  private HandOffPolicy() {}

  /** Returns whether the store would refuse both requests under the same conditions. */
  static boolean isSameMode(LockOptions a, LockOptions b) {
    return a.permits() == b.permits() && a.weight() == b.weight() && a.fair() == b.fair();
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

  /**
   * Returns whether a used lease is as good as a new one. The next caller must get nearly its full
   * TTL and no more, and a deleted key must not go unnoticed for long. A fenced caller always needs
   * a new fencing token, and readers do not wait for each other in the first place.
   *
   * @param age the time since the grant was requested
   * @param untilExpiry the longest time for which the store may still keep the keys
   */
  static boolean allowsLocalHandOff(LockOptions options, long age, long untilExpiry) {
    long ttl = Nanos.of(options.ttl());
    return !options.fenced()
        && !options.shared()
        && age <= Math.min(ttl / 100, MAX_GRANT_AGE)
        && untilExpiry <= ttl;
  }
}
