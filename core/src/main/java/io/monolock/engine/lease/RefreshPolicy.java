// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.random.RandomGenerator;

/** Decides when to refresh a lock. All arguments and results are in nanoseconds. */
final class RefreshPolicy {

  private static final long FIRST_RETRY_DELAY = MILLISECONDS.toNanos(10);
  private static final long RETRY_RESOLUTION = MILLISECONDS.toNanos(1);
  private static final int SLOTS_PER_PERIOD = 256;

  /** With the rounding to a slot, a refresh is at most 15% of the period early. */
  private static final double MIN_JITTER_FACTOR = 0.85 + 1.0 / SLOTS_PER_PERIOD;

  private RefreshPolicy() {}

  /** Returns a third of the TTL, rounded down to whole slots. */
  static long period(long ttl) {
    return slot(ttl) * SLOTS_PER_PERIOD;
  }

  private static long slot(long ttl) {
    return ttl / 3 / SLOTS_PER_PERIOD;
  }

  static boolean isSlotStart(long time, long ttl) {
    return time % slot(ttl) == 0;
  }

  /** Returns by how much a tick can be late and still count as on schedule. */
  static long tolerance(long ttl) {
    return period(ttl) / 8;
  }

  /**
   * Returns the time of the next refresh. Jitter spreads out locks that were acquired together.
   * Rounding down to a slot then makes many refreshes due at once, so that they form a group.
   */
  static long nextRefresh(long confirmedAt, long ttl, RandomGenerator random) {
    long time = confirmedAt + (long) (period(ttl) * random.nextDouble(MIN_JITTER_FACTOR, 1.0));
    return time - Math.floorMod(time, slot(ttl));
  }

  /** Returns the time of a retry, rounded up so that locks that failed together retry together. */
  static long nextRetry(long now, int failures, long ttl) {
    long time = now + retryDelay(failures, ttl);
    return time + Math.floorMod(-time, Math.min(RETRY_RESOLUTION, slot(ttl)));
  }

  /**
   * Returns the delay after consecutive failures. It stays small relative to the TTL, so that a
   * store that recovers shortly before the deadline still saves the lock.
   */
  static long retryDelay(int failures, long ttl) {
    return Math.min(FIRST_RETRY_DELAY << Math.min(failures - 1, 30), ttl / 3 / 8);
  }
}
