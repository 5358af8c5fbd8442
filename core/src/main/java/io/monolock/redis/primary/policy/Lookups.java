// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary.policy;

import io.monolock.redis.support.Address;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * What one configured URI has resolved to. Immutable.
 *
 * @param latest the last result; empty before the first
 * @param seenAt when each earlier endpoint left the result
 */
record Lookups(Address name, List<Endpoint> latest, Map<Endpoint, Long> seenAt) {
  /** How long DNS caches may disagree, or a name may take to rotate through its addresses. */
  private static final long RECENT = Duration.ofSeconds(5).toNanos();

  /** Bounds the memory for a name whose addresses keep changing. */
  private static final long REMEMBERED = Duration.ofMinutes(10).toNanos();

  /** An IP address or a socket is its own result. */
  static Lookups of(Address name, boolean isHostName) {
    return new Lookups(name, isHostName ? List.of() : List.of(Endpoint.of(name)), Map.of());
  }

  /** Records a result. A failed lookup keeps the previous one, or leaves the name unresolved. */
  Lookups with(List<Endpoint> result, long now) {
    if (result.isEmpty() && !latest.isEmpty()) {
      return this;
    }
    List<Endpoint> next = result.isEmpty() ? List.of(Endpoint.of(name)) : result;
    Map<Endpoint, Long> seen = new LinkedHashMap<>(seenAt);
    seen.values().removeIf(time -> now - time > REMEMBERED);
    latest.forEach(endpoint -> seen.put(endpoint, now));
    next.forEach(seen::remove);
    return new Lookups(name, next, seen);
  }

  /** Returns the latest endpoints, followed by those that were returned shortly before. */
  List<Endpoint> recent(long now) {
    return Stream.concat(
            latest.stream(),
            seenAt.entrySet().stream()
                .filter(entry -> now - entry.getValue() < RECENT)
                .map(Map.Entry::getKey))
        .toList();
  }

  boolean remembers(Endpoint endpoint) {
    return latest.contains(endpoint) || seenAt.containsKey(endpoint);
  }
}
