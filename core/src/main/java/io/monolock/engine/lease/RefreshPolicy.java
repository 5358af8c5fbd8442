// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.random.RandomGenerator;

/** Decides when to refresh a lock. All arguments and results are in nanoseconds. */
final class RefreshPolicy {

  private static final long FIRST_RETRY_DELAY = MILLISECONDS.toNanos(10);
  private static final int SLOTS_PER_PERIOD = 256;

  /** With the rounding to a slot, a refresh is at most 15% of the period early. */
  private static final double MIN_JITTER_FACTOR = 0.85 + 1.0 / SLOTS_PER_PERIOD;

  private RefreshPolicy() {}

  static long period(long ttl) {
    return ttl / 3;
  }

  /**
   * Returns the time of the next refresh. Jitter spreads out locks that were acquired together.
   * Rounding down to a slot then makes many refreshes due at once, so that the store can batch
   * them.
   */
  static long nextRefresh(long confirmedAt, long ttl, RandomGenerator random) {
    long time = confirmedAt + (long) (period(ttl) * random.nextDouble(MIN_JITTER_FACTOR, 1.0));
    return time - Math.floorMod(time, period(ttl) / SLOTS_PER_PERIOD);
  }

  /**
   * Returns the delay after consecutive failures. It stays small relative to the TTL, so that a
   * store that recovers shortly before the deadline still saves the lock.
   */
  static long retryDelay(int failures, long ttl) {
    return Math.min(FIRST_RETRY_DELAY << Math.min(failures - 1, 30), period(ttl) / 8);
  }
}
