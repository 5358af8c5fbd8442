// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.engine.runtime.Nanos;
import java.time.Duration;

/**
 * Decides how long a locker hands keys from one local caller to the next, and how long it then
 * yields them to other processes.
 *
 * <p>Without competition a slice lasts for the {@code turn} setting. Once another process takes the
 * keys during a yield, the slice shrinks to a multiple of the time that such a switch costs. It
 * doubles again after each yield that no other process uses.
 */
final class TimeSlice {

  private static final long MIN_SLICE = MILLISECONDS.toNanos(5);
  private static final long MIN_YIELD = MILLISECONDS.toNanos(3);
  private static final long MAX_CONTENDED_YIELD = MILLISECONDS.toNanos(20);

  /** The lock is idle while the release, the wake-up, the attempt and the grant are in transit. */
  private static final int ROUND_TRIPS_PER_SWITCH = 2;

  /** Trades throughput against the wait of other processes: switching takes a ninth of the time. */
  private static final int SLICE_TO_SWITCH_RATIO = 8;

  private final long maxSlice;
  private long slice;
  private long smoothedRoundTrip;
  private long yieldingUntil = Nanos.NEVER;
  private int consecutiveSwitches;

  TimeSlice(Duration turn) {
    this.maxSlice = Nanos.of(turn);
    this.slice = maxSlice;
  }

  boolean isUsedUp(long startedAt, long now) {
    return now - startedAt >= slice;
  }

  /** Ends the slice, and returns until when to leave the keys to other processes. */
  long startYielding(long startedAt, long now) {
    long pause = Math.max(MIN_YIELD, Math.min(now - startedAt, maxSlice) / 10);
    long contendedPause = Math.min(pause << Math.min(consecutiveSwitches, 8), MAX_CONTENDED_YIELD);
    yieldingUntil = now + Math.max(pause, contendedPause);
    return yieldingUntil;
  }

  void onGranted() {
    if (yieldingUntil != Nanos.NEVER) {
      yieldingUntil = Nanos.NEVER;
      consecutiveSwitches = 0;
      slice = Math.min(maxSlice, 2 * slice);
    }
  }

  void onRefused(long requestedAt, long now) {
    long roundTrip = now - requestedAt;
    // Queueing and pauses only ever add to a sample, so the estimate falls fast and rises slowly.
    smoothedRoundTrip =
        smoothedRoundTrip == 0
            ? roundTrip
            : Math.min(roundTrip, (3 * smoothedRoundTrip + roundTrip) / 4);
    if (requestedAt >= yieldingUntil) {
      yieldingUntil = Nanos.NEVER;
      consecutiveSwitches++;
      long switchCost = ROUND_TRIPS_PER_SWITCH * smoothedRoundTrip;
      slice = Math.min(maxSlice, Math.max(MIN_SLICE, SLICE_TO_SWITCH_RATIO * switchCost));
    }
  }
}
