// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.LossyFailover.Period;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * Records when one server's grants may not have waited for all its replicas: as a primary, it has
 * not had them all yet, or one has been behind for nearly as long as a store keeps counting it. Not
 * thread-safe.
 */
final class ReplicaMonitor {

  /** A replica reports its offset at least once a second. */
  private static final long MAX_LAG = Duration.ofMillis(1_500).toNanos();

  /** With the lag, this stays below the 5 s for which a store counts a replica that is behind. */
  private static final long MAX_TIME_BEHIND = Duration.ofMillis(2_500).toNanos();

  /** A store reads the primary once a second, and its client may be paused. */
  private static final long TIME_TO_NOTICE = Duration.ofSeconds(3).toNanos();

  private static final Pattern REPLICA = Pattern.compile("state=online,offset=(\\d+)");
  private static final Pattern OFFSET = Pattern.compile("master_repl_offset:(\\d+)");

  private final int replicas;
  private final NavigableMap<Long, Long> offsets = new TreeMap<>();
  private final List<Period> unprotected = new ArrayList<>();
  private boolean hasHadAll;
  private long hadAllAt;

  /** Creates a monitor for a server that should have this many replicas when it is a primary. */
  ReplicaMonitor(int replicas) {
    this.replicas = replicas;
  }

  /**
   * Records a poll.
   *
   * @param info the reply to {@code INFO replication}; empty if the server is down
   * @param previous when the server was polled before
   */
  void onPolled(String info, long previous, long now) {
    if (!info.contains("role:master")) {
      hasHadAll = false;
      offsets.clear();
      return;
    }
    offsets.put(now, numbers(OFFSET, info).get(0));
    Map.Entry<Long, Long> old = offsets.floorEntry(now - MAX_LAG);
    long needed = Math.max(1, old == null ? 0 : old.getValue());
    offsets.headMap(old == null ? now - MAX_LAG : old.getKey()).clear();
    if (numbers(REPLICA, info).stream().filter(offset -> offset >= needed).count() >= replicas) {
      hasHadAll = true;
      hadAllAt = now;
    } else if (!hasHadAll || now - hadAllAt > MAX_TIME_BEHIND) {
      boolean continues =
          !unprotected.isEmpty() && unprotected.get(unprotected.size() - 1).until() >= previous;
      long from = continues ? unprotected.remove(unprotected.size() - 1).from() : previous;
      unprotected.add(new Period(from, now + TIME_TO_NOTICE));
    }
  }

  private static List<Long> numbers(Pattern pattern, String info) {
    return pattern.matcher(info).results().map(match -> Long.parseLong(match.group(1))).toList();
  }

  List<Period> unprotected() {
    return List.copyOf(unprotected);
  }
}
