// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Counts the permits that a {@link QueueGate} has recently been granted for each key, as the
 * engine's {@code PermitWindow} does for each wait queue. Times are in nanoseconds. Not
 * thread-safe.
 */
final class RecentGrants {

  /** One more than for a wait queue, so that the gate does not narrow a queue's window. */
  private static final int RECENT_ROUND_TRIPS = 4;

  private static final long WAKE_UP_GAP = MILLISECONDS.toNanos(5);

  private record Count(double grants, long grantedAt) {}

  /** In the order of the last grant. */
  private final Map<String, Count> byKey = new LinkedHashMap<>();

  private long roundTrip;

  int count(String key, long now) {
    Count count = byKey.get(key);
    return count != null && recency(count, now) > 0 ? (int) count.grants : 0;
  }

  void onGranted(String key, long now) {
    Count earlier = byKey.remove(key);
    double remaining = earlier == null ? 0 : earlier.grants * recency(earlier, now);
    byKey.put(key, new Count(remaining + 1, now));
    for (var oldest = byKey.values().iterator(); recency(oldest.next(), now) == 0; ) {
      oldest.remove();
    }
  }

  void onRoundTrip(long measured) {
    roundTrip = roundTrip == 0 ? measured : roundTrip + (measured - roundTrip) / 4;
  }

  /** Falls from 1 at the last grant to 0 when that is no longer recent. */
  private double recency(Count count, long now) {
    double age = now - count.grantedAt;
    return Math.max(0, 1 - age / (RECENT_ROUND_TRIPS * roundTrip + WAKE_UP_GAP));
  }
}
