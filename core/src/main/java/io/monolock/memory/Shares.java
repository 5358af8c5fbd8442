// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The holders of one key that is shared, from the first one until the last has ended; each has a
 * time of its own. All times are in nanoseconds of the clock, which may overflow.
 */
final class Shares {

  private record Share(String token, String metadata, int weight, long end)
      implements Comparable<Share> {

    @Override
    public int compareTo(Share other) {
      return end == other.end ? token.compareTo(other.token) : Long.signum(end - other.end);
    }
  }

  private final Map<String, Share> holders = new HashMap<>();
  private final NavigableSet<Share> byEnd = new TreeSet<>();

  private int permitsInUse;

  /** The fencing number of all, 0 when none was asked for. */
  private long number;

  long number() {
    return number;
  }

  void number(long number) {
    this.number = number;
  }

  /** Whether no holder is left, once holders whose time is over are dropped. */
  boolean isOver(long now) {
    while (!byEnd.isEmpty() && byEnd.first().end - now <= 0) {
      leave(byEnd.first().token);
    }
    return holders.isEmpty();
  }

  boolean has(String token) {
    return holders.containsKey(token);
  }

  /** Returns the sum of the holders' weights. */
  int count() {
    return permitsInUse;
  }

  int weight(String token) {
    return share(token).weight;
  }

  /** Until the holder's time is over, which must be one. */
  Duration remaining(String token, long now) {
    return Duration.ofNanos(share(token).end - now);
  }

  private Share share(String token) {
    Share share = holders.get(token);
    if (share == null) {
      throw new IllegalStateException("no holder");
    }
    return share;
  }

  /** Until the first one's time is over. */
  Duration first(long now) {
    return Duration.ofNanos(byEnd.isEmpty() ? 0 : byEnd.first().end - now);
  }

  /** Until the last one's time is over. */
  Duration last(long now) {
    return Duration.ofNanos(byEnd.isEmpty() ? 0 : byEnd.last().end - now);
  }

  /**
   * Joins, or goes on, for at least so long; null keeps the metadata. A holder keeps its weight.
   */
  void join(String token, @Nullable String metadata, int weight, Duration ttl, long now) {
    Share before = holders.get(token);
    long left = before == null ? 0 : before.end - now;
    String kept = before == null ? "" : before.metadata;
    put(
        new Share(
            token,
            metadata == null ? kept : metadata,
            before == null ? weight : before.weight,
            now + Math.max(left, ttl.toNanos())));
  }

  void keep(String token, Duration time, long now) {
    put(new Share(token, share(token).metadata, weight(token), now + time.toNanos()));
  }

  private void put(Share share) {
    leave(share.token);
    holders.put(share.token, share);
    byEnd.add(share);
    permitsInUse += share.weight;
  }

  void leave(String token) {
    Share share = holders.remove(token);
    if (share != null) {
      byEnd.remove(share);
      permitsInUse -= share.weight;
    }
  }

  /** The metadata of the holders, the longest first, and how long each still is one. */
  List<Map.Entry<String, Duration>> longestFirst(long now) {
    return byEnd.descendingSet().stream()
        .map(share -> Map.entry(share.metadata, Duration.ofNanos(share.end - now)))
        .toList();
  }
}
