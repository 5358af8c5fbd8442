// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The FIFO queue of one key, with the same admission rule as attempt.lua: a waiter is admitted when
 * no earlier waiter excludes it, and the permits of the holders, of the earlier permit waiters and
 * its own fit its limit. All times are in nanoseconds of the clock, which may overflow.
 */
final class KeyQueue {

  /** Counting the waiters ahead can stop here, which keeps an attempt cheap in a long queue. */
  private static final int MAX_COUNTED = 64;

  /** The kind of lock that a waiter requests. */
  enum Kind {
    EXCLUSIVE,
    PERMIT,
    SHARED;

    boolean waitsFor(Kind earlier) {
      return this == EXCLUSIVE || earlier == EXCLUSIVE || (this == PERMIT && earlier == PERMIT);
    }
  }

  /**
   * A waiter.
   *
   * @param imposesLimit whether later permit waiters must observe this waiter's limit too
   */
  record Entry(
      String token,
      Kind kind,
      int permits,
      int weight,
      long arrival,
      long expiry,
      boolean imposesLimit)
      implements Comparable<Entry> {

    @Override
    public int compareTo(Entry other) {
      return arrival == other.arrival
          ? token.compareTo(other.token)
          : Long.signum(arrival - other.arrival);
    }
  }

  /**
   * What is ahead of a waiter.
   *
   * @param ahead a lower bound for the number of waiters that come first
   * @param until the time until their entries expire
   * @param isAdmitted whether they leave room for the waiter
   */
  record Position(int ahead, Duration until, boolean isAdmitted) {

    static final Position FIRST = new Position(0, Duration.ZERO, true);
  }

  /** In the order of expiry, because renewing an entry moves it to the end. */
  private final Map<String, Entry> byToken = new LinkedHashMap<>();

  private final Map<Kind, NavigableSet<Entry>> byKind = new EnumMap<>(Kind.class);

  /** The waiters that have not been woken since their last attempt. */
  private final Map<Kind, NavigableSet<Entry>> asleep = new EnumMap<>(Kind.class);

  /** No permit waiter has a higher limit. */
  private int maxPermits;

  private static NavigableSet<Entry> of(Map<Kind, NavigableSet<Entry>> sets, Kind kind) {
    return sets.computeIfAbsent(kind, any -> new TreeSet<>());
  }

  int size() {
    return byToken.size();
  }

  @Nullable Entry get(String token) {
    return byToken.get(token);
  }

  void put(Entry entry) {
    boolean unused = remove(entry.token);
    byToken.put(entry.token, entry);
    of(byKind, entry.kind).add(entry);
    of(asleep, entry.kind).add(entry);
    if (entry.kind == Kind.PERMIT) {
      maxPermits = Math.max(maxPermits, entry.permits);
    }
  }

  boolean remove(String token) {
    Entry entry = byToken.remove(token);
    if (entry != null) {
      of(byKind, entry.kind).remove(entry);
      of(asleep, entry.kind).remove(entry);
    }
    return entry != null;
  }

  /** Drops the expired entries. */
  void prune(long now) {
    while (!byToken.isEmpty()) {
      Entry oldest = byToken.values().iterator().next();
      if (oldest.expiry - now > 0) {
        return;
      }
      boolean unused = remove(oldest.token);
    }
  }

  /** Returns the position that a waiter has, or would have, while the key has so many holders. */
  Position position(Entry waiter, int holders, long now) {
    int ahead = 0;
    long until = 0;
    boolean isAdmitted = true;
    for (Kind kind : Kind.values()) {
      int taken = holders + waiter.weight - 1;
      int room = kind == Kind.PERMIT && waiter.kind == kind ? waiter.permits - taken : 1;
      int count = 0;
      int needed = 0;
      for (Entry earlier :
          waiter.kind.waitsFor(kind) ? before(byKind, kind, waiter) : Set.<Entry>of()) {
        if (needed >= room && count >= MAX_COUNTED) {
          break;
        }
        if (!earlier.token.equals(waiter.token)) {
          count++;
          needed += earlier.weight;
          until = Math.max(until, earlier.expiry - now);
          room = earlier.imposesLimit ? Math.min(room, earlier.permits - taken) : room;
        }
      }
      ahead += count;
      isAdmitted &= count == 0 || needed < room;
    }
    return new Position(ahead, Duration.ofNanos(until), isAdmitted);
  }

  private static Set<Entry> before(
      Map<Kind, NavigableSet<Entry>> sets, Kind kind, @Nullable Entry limit) {
    return limit == null ? of(sets, kind) : of(sets, kind).headSet(limit);
  }

  /**
   * Returns the tokens that would now be admitted and have not been woken yet. The key must be free
   * or have the given number of shared holders.
   */
  List<String> wake(int holders) {
    NavigableSet<Entry> writers = of(byKind, Kind.EXCLUSIVE);
    Entry writer = writers.isEmpty() ? null : writers.first();
    List<Entry> admitted = new ArrayList<>(before(asleep, Kind.SHARED, writer));
    int taken = holders;
    int limit = maxPermits;
    for (Entry entry : before(byKind, Kind.PERMIT, writer)) {
      if (taken >= limit) {
        break;
      }
      taken += entry.weight;
      if (taken <= entry.permits) {
        admitted.add(entry);
      }
      limit = entry.imposesLimit ? Math.min(limit, entry.permits) : limit;
    }
    if (writer != null && taken == 0 && before(byKind, Kind.SHARED, writer).isEmpty()) {
      admitted.add(writer);
    }
    List<String> woken = new ArrayList<>();
    for (Entry entry : admitted) {
      if (of(asleep, entry.kind).remove(entry)) {
        woken.add(entry.token);
      }
    }
    return woken;
  }
}
