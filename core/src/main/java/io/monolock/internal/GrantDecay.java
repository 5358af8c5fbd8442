// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

/**
 * Counts a semaphore's recent grants. A grant is recent for a number of measured round trips and a
 * wake-up gap. Times are in nanoseconds. Not thread-safe.
 */
public final class GrantDecay {

  private static final long WAKE_UP_GAP = MILLISECONDS.toNanos(5);

  /** The recent grants, as of the last one. */
  public record Count(double grants, long grantedAt) {
    public static final Count NONE = new Count(0, 0);
  }

  private final int roundTrips;
  private long roundTrip;

  public GrantDecay(int roundTrips) {
    this.roundTrips = roundTrips;
  }

  public Count plusGrant(Count earlier, long now) {
    return new Count(earlier.grants * recency(earlier, now) + 1, now);
  }

  /** Returns the number of grants, or 0 once the last one is no longer recent. */
  public int recent(Count count, long now) {
    return recency(count, now) > 0 ? (int) count.grants : 0;
  }

  public void onRoundTrip(long measured) {
    roundTrip = roundTrip == 0 ? measured : roundTrip + (measured - roundTrip) / 4;
  }

  /** Falls from 1 at the last grant to 0 when that is no longer recent. */
  private double recency(Count count, long now) {
    double age = now - count.grantedAt;
    return Math.max(0, 1 - age / (roundTrips * roundTrip + WAKE_UP_GAP));
  }
}
