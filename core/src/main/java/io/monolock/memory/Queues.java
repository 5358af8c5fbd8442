// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.store.Turn;
import java.time.Duration;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The FIFO queue of each key. An entry expires 3 s after its waiter's last attempt, so that a
 * waiter that has gone does not block the others. All times are in nanoseconds of the clock, which
 * may overflow.
 */
final class Queues {

  /** Counting the waiters ahead stops here, which keeps an attempt cheap in a long queue. */
  private static final int MAX_COUNTED = 64;

  private static final long ENTRY_TTL = Duration.ofSeconds(3).toNanos();

  /** An entry keeps its arrival time unless the waiter reports one that differs by this much. */
  private static final long TOLERANCE = Duration.ofSeconds(1).toNanos();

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
   * The position of a waiter in one queue.
   *
   * @param ahead the number of waiters to be served first, up to {@link #MAX_COUNTED} of each kind
   * @param until the time until their entries expire
   * @param predecessor the token of the nearest waiter to be served first
   */
  record Position(int ahead, Duration until, @Nullable String predecessor) {}

  private record Entry(String token, Kind kind, long arrival, long expiry)
      implements Comparable<Entry> {

    boolean isExpired(long now) {
      return expiry - now <= 0;
    }

    @Override
    public int compareTo(Entry other) {
      return arrival == other.arrival
          ? token.compareTo(other.token)
          : Long.signum(arrival - other.arrival);
    }
  }

  private static final class KeyQueue {

    /** In the order of expiry, because renewing an entry moves it to the end. */
    private final Map<String, Entry> byToken = new LinkedHashMap<>();

    private final Map<Kind, NavigableSet<Entry>> byKind = new EnumMap<>(Kind.class);

    NavigableSet<Entry> of(Kind kind) {
      return byKind.computeIfAbsent(kind, any -> new TreeSet<>());
    }

    void put(Entry entry) {
      boolean unused = remove(entry.token);
      byToken.put(entry.token, entry);
      of(entry.kind).add(entry);
    }

    boolean remove(String token) {
      Entry entry = byToken.remove(token);
      return entry != null && of(entry.kind).remove(entry);
    }

    void prune(long now) {
      for (Iterator<Entry> entries = byToken.values().iterator(); entries.hasNext(); ) {
        Entry entry = entries.next();
        if (!entry.isExpired(now)) {
          return;
        }
        entries.remove();
        of(entry.kind).remove(entry);
      }
    }
  }

  private final Map<String, KeyQueue> queues = new HashMap<>();

  /**
   * Returns the arrival time of a waiter. It is the same for all keys; otherwise two waiters could
   * each be first for a different key and block each other.
   */
  long arrival(List<String> keys, String token, @Nullable Turn turn, long now) {
    long reported = turn == null ? now : now - turn.waited().toNanos();
    if (turn != null && !turn.hasPlace()) {
      return reported;
    }
    return reported
        + keys.stream()
            .flatMap(key -> Stream.ofNullable(queues.get(key)))
            .flatMap(queue -> Stream.ofNullable(queue.byToken.get(token)))
            .mapToLong(entry -> entry.arrival - reported)
            .filter(difference -> Math.abs(difference) < TOLERANCE)
            .min()
            .orElse(0);
  }

  /** Returns the position that the waiter has, or would have if it were queued. */
  Position position(String key, String token, Kind kind, long arrival, long now) {
    KeyQueue queue = pruned(key, now);
    if (queue == null) {
      return new Position(0, Duration.ZERO, null);
    }
    Entry own = new Entry(token, kind, arrival, now);
    List<Entry> ahead =
        Stream.of(Kind.values())
            .filter(kind::waitsFor)
            .flatMap(other -> nearest(queue.of(other), own))
            .toList();
    return new Position(
        ahead.size(),
        Duration.ofNanos(ahead.stream().mapToLong(entry -> entry.expiry - now).max().orElse(0)),
        ahead.isEmpty() ? null : Collections.max(ahead).token);
  }

  private static Stream<Entry> nearest(NavigableSet<Entry> entries, Entry own) {
    return Stream.iterate(entries.lower(own), Objects::nonNull, entries::lower)
        .filter(entry -> !entry.token.equals(own.token))
        .limit(MAX_COUNTED);
  }

  private @Nullable KeyQueue pruned(String key, long now) {
    return queues.computeIfPresent(
        key,
        (any, queue) -> {
          queue.prune(now);
          return queue.byToken.isEmpty() ? null : queue;
        });
  }

  /** Adds or renews an entry. */
  void enqueue(String key, String token, Kind kind, long arrival, long now) {
    queues
        .computeIfAbsent(key, any -> new KeyQueue())
        .put(new Entry(token, kind, arrival, now + ENTRY_TTL));
  }

  /** Returns the number of entries that have not expired. */
  int length(String key, long now) {
    KeyQueue queue = pruned(key, now);
    return queue == null ? 0 : queue.byToken.size();
  }

  /** Removes an entry, and returns whether there was one and others remain. */
  boolean leave(String key, String token) {
    KeyQueue queue = queues.get(key);
    if (queue == null || !queue.remove(token)) {
      return false;
    }
    if (queue.byToken.isEmpty()) {
      queues.remove(key);
    }
    return !queue.byToken.isEmpty();
  }

  /** Drops all expired entries. */
  void sweep(long now) {
    queues.values().forEach(queue -> queue.prune(now));
    queues.values().removeIf(queue -> queue.byToken.isEmpty());
  }

  int size() {
    return queues.size();
  }
}
