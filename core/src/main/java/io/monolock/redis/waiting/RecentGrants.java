// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import io.monolock.internal.GrantDecay;
import io.monolock.internal.GrantDecay.Count;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Counts the permits that a {@link QueueGate} has recently been granted for each key, as the
 * engine's {@code PermitWindow} does for each wait queue. Times are in nanoseconds. Not
 * thread-safe.
 */
final class RecentGrants {

  /** One more than for a wait queue, so that the gate does not narrow a queue's window. */
  private static final int RECENT_ROUND_TRIPS = 4;

  /** In the order of the last grant. */
  private final Map<String, Count> byKey = new LinkedHashMap<>();

  private final GrantDecay decay = new GrantDecay(RECENT_ROUND_TRIPS);

  int count(String key, long now) {
    return decay.recent(byKey.getOrDefault(key, Count.NONE), now);
  }

  void onGranted(String key, long now) {
    Count earlier = Objects.requireNonNullElse(byKey.remove(key), Count.NONE);
    byKey.put(key, decay.plusGrant(earlier, now));
    for (var oldest = byKey.values().iterator(); decay.recent(oldest.next(), now) == 0; ) {
      oldest.remove();
    }
  }

  void onRoundTrip(long measured) {
    decay.onRoundTrip(measured);
  }
}
