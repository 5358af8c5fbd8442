// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Server;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/** Records the data that servers have lost, which no client library can compensate for. */
final class DataLosses {

  private static final long LONG_AGO = Long.MIN_VALUE / 2;

  private final int servers;
  private final long lifetime;
  private final Map<Server, Long> lastLossAt = new LinkedHashMap<>();
  private final Map<String, Map<Server, Long>> keys = new LinkedHashMap<>();
  private final Set<String> forced = new LinkedHashSet<>();

  DataLosses(int servers, Duration largestTtl) {
    this.servers = servers;
    this.lifetime = largestTtl.toNanos() / 100 * 103;
  }

  int majority() {
    return servers / 2 + 1;
  }

  void onDataLoss(Server server, Set<String> lost, long now) {
    lastLossAt.put(server, now);
    lost.forEach(key -> keys.computeIfAbsent(key, any -> new LinkedHashMap<>()).put(server, now));
  }

  /** Records that a caller force-releases the key, which may take effect at any later time. */
  void forced(String key) {
    forced.add(key);
  }

  private boolean wasForced(String key) {
    return forced.contains(key);
  }

  /** Returns whether the key was force-released, or this server lost it since that time. */
  boolean isLost(String key, Server server, long since) {
    return wasForced(key)
        || keys.getOrDefault(key, Map.of()).getOrDefault(server, LONG_AGO) >= since;
  }

  /** Returns whether a quorum may have members that must not vote because they lost data. */
  boolean mayExcludeMembers(long now) {
    return servers > 1 && lastLossAt.values().stream().anyMatch(time -> time >= now - 2 * lifetime);
  }

  /** Returns whether a majority of the servers has lost any data since that time. */
  boolean majorityLostDataSince(long since) {
    return lastLossAt.values().stream().filter(time -> time >= since).count() >= majority();
  }

  /**
   * Returns whether the key may have two holders: it was lost after the first one requested it or,
   * in a quorum, a majority lost data within the largest TTL.
   */
  boolean excusesOverlap(String key, long requestedAt, long now) {
    if (wasForced(key)) {
      return true;
    }
    if (servers > 1) {
      return majorityLostDataSince(now - lifetime);
    }
    return keys.getOrDefault(key, Map.of()).values().stream().anyMatch(time -> time >= requestedAt);
  }
}
