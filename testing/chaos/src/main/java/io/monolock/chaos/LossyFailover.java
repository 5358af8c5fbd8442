// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;

/**
 * A failover that may have lost writes: another server became the primary for some keys, possibly
 * without all writes that the former primary had acknowledged.
 *
 * @param keys the keys whose primary changed
 * @param from when the new primary was last seen as a replica
 * @param until when there was one primary again; {@link #ONGOING} while there may be two
 * @param primary the new primary
 */
record LossyFailover(Set<String> keys, long from, long until, String primary) {

  static final long ONGOING = Long.MAX_VALUE;

  LossyFailover {
    keys = Set.copyOf(keys);
  }

  /**
   * Returns whether this failover can explain two holders of a key. The former primary granted one
   * lock, so the earlier request was sent before the failover ended. The new primary granted the
   * other, so the later grant was received after the failover began.
   */
  boolean explains(String key, HandleHeld one, HandleHeld other) {
    return keys.contains(key)
        && Math.min(one.sent(), other.sent()) <= until
        && Math.max(one.at(), other.at()) >= from;
  }

  /** Whether a release of the key may have been lost, so that its lock still exists. */
  boolean explainsLeakedKey(String key, long now, Duration longestTtl) {
    return keys.contains(key) && (until == ONGOING || now - until < longestTtl.toNanos());
  }

  /** Returns the duration, or 0 if the failover is ongoing. */
  long millis() {
    return until == ONGOING ? 0 : Duration.ofNanos(until - from).toMillis();
  }

  /** Describes the failover, with times in milliseconds since the origin. */
  String describe(long origin) {
    return String.format(
        Locale.ROOT,
        "%s became the primary of %s after %.3f ms, and was the only one by %s ms",
        primary,
        keys,
        (from - origin) / 1e6,
        until == ONGOING ? "-" : String.format(Locale.ROOT, "%.3f", (until - origin) / 1e6));
  }
}
