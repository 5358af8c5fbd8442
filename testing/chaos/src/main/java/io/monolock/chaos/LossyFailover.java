// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.List;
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
 * @param unprotected when the former primary's grants may not have waited for all its replicas
 */
record LossyFailover(
    Set<String> keys, long from, long until, String primary, List<Period> unprotected) {

  /** A span of time. */
  record Period(long from, long until) {

    boolean containsGrantOf(HandleHeld handle) {
      return handle.sent() <= until && handle.at() >= from;
    }
  }

  static final long ONGOING = Long.MAX_VALUE;

  LossyFailover {
    keys = Set.copyOf(keys);
    unprotected = List.copyOf(unprotected);
  }

  LossyFailover endedAt(long time) {
    return new LossyFailover(keys, from, time, primary, unprotected);
  }

  LossyFailover with(List<Period> periods) {
    return new LossyFailover(keys, from, until, primary, periods);
  }

  /**
   * Returns whether this failover can explain two holders of a key. The former primary granted one
   * lock, so the earlier request was sent before the failover ended. The new primary granted the
   * other, so the later grant was received after the failover began.
   *
   * <p>A grant waits for the replicas, so the new primary can lack it only if the former primary
   * was short of replicas, or if the lock had outlasted its first lease and an extension was lost.
   */
  boolean explains(String key, HandleHeld one, HandleHeld other) {
    long laterGrant = Math.max(one.at(), other.at());
    boolean mayBeLost =
        laterGrant >= Math.min(one.firstDeadline(), other.firstDeadline())
            || unprotected.stream()
                .anyMatch(period -> period.containsGrantOf(one) || period.containsGrantOf(other));
    return keys.contains(key)
        && Math.min(one.sent(), other.sent()) <= until
        && laterGrant >= from
        && mayBeLost;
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
