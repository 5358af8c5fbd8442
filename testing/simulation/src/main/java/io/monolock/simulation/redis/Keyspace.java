// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Keys with expiry and client tracking, and the recent changes that a failover can lose. */
public final class Keyspace {
  /** Longer than any simulated replication lag. */
  private static final long HISTORY_NANOS = 1_000_000_000;

  /** The clocks of a server. */
  public interface Clock {
    /** Returns the wall-clock time, which can drift and jump. */
    long micros();

    /** Returns the true time, by which changes are ordered. */
    long nanos();

    /** Runs a task soon after the given delay, as the active expiry of Redis would. */
    void afterMillis(long millis, Runnable task);
  }

  /** A connection with client tracking. */
  public interface Tracker {
    void onInvalidated(String key);
  }

  private record Change(long nanos, String key, @Nullable Value before) {}

  private final Clock clock;
  private final Map<String, Value> values = new HashMap<>();
  private final Map<String, Set<Tracker>> trackers = new LinkedHashMap<>();
  private final Map<String, Long> scheduledExpiries = new HashMap<>();
  private final Deque<Change> history = new ArrayDeque<>();
  private int lostWriteInterval;
  private int writes;

  public Keyspace(Clock clock) {
    this.clock = clock;
  }

  public long micros() {
    return clock.micros();
  }

  public long millis() {
    return clock.micros() / 1_000;
  }

  /** Reads a key without any effect, as a checker must. */
  public @Nullable Value peek(String key) {
    Value value = values.get(key);
    return value == null || value.expiresAt() < millis() ? null : value;
  }

  /** Reads a key as a command does, which deletes it if it has expired. */
  public @Nullable Value get(String key) {
    Value value = peek(key);
    if (value == null && values.containsKey(key)) {
      put(key, null);
    }
    return value;
  }

  /** Returns the keys that exist, sorted. */
  public Set<String> keys() {
    Set<String> keys = new TreeSet<>(values.keySet());
    keys.removeIf(key -> peek(key) == null);
    return keys;
  }

  /** Writes or deletes a key, and notifies the connections that track it. */
  public void put(String key, @Nullable Value value) {
    if (lostWriteInterval > 0 && ++writes % lostWriteInterval == 0) {
      return;
    }
    Value before = value == null ? values.remove(key) : values.put(key, value);
    history.add(new Change(clock.nanos(), key, before));
    while (history.getFirst().nanos < clock.nanos() - HISTORY_NANOS) {
      history.removeFirst();
    }
    Set<Tracker> notified = trackers.remove(key);
    if (notified != null) {
      notified.forEach(tracker -> tracker.onInvalidated(key));
    }
  }

  /** Notifies a connection once, when the key next changes or expires. */
  void track(String key, Tracker tracker) {
    trackers.computeIfAbsent(key, any -> new LinkedHashSet<>()).add(tracker);
    scheduleExpiry(key);
  }

  private void scheduleExpiry(String key) {
    Value value = get(key);
    if (value == null || value.expiresAt() == Value.NO_EXPIRY || !trackers.containsKey(key)) {
      return;
    }
    Long time = value.expiresAt();
    if (!time.equals(scheduledExpiries.put(key, time))) {
      clock.afterMillis(
          time - millis() + 1,
          () -> {
            if (scheduledExpiries.remove(key, time)) {
              scheduleExpiry(key);
            }
          });
    }
  }

  /** Reschedules the expiry of tracked keys after the wall clock has jumped. */
  public void onClockStep() {
    scheduledExpiries.clear();
    new TreeSet<>(trackers.keySet()).forEach(this::scheduleExpiry);
  }

  /** Ends the tracking of a connection that has closed. */
  public void untrack(Tracker tracker) {
    trackers.values().removeIf(all -> all.remove(tracker) && all.isEmpty());
  }

  /** Deletes all keys and ends all tracking, like {@code FLUSHALL}. Notifies nobody. */
  public void flush() {
    new TreeSet<>(values.keySet())
        .forEach(key -> history.add(new Change(clock.nanos(), key, values.remove(key))));
    trackers.clear();
  }

  /** Undoes the changes since a true time, and returns the keys that they affected. */
  public Set<String> undoSince(long nanos) {
    Set<String> undone = new TreeSet<>();
    while (!history.isEmpty() && history.getLast().nanos >= nanos) {
      Change change = history.removeLast();
      undone.add(change.key);
      values.compute(change.key, (key, any) -> change.before);
    }
    return undone;
  }

  /** Injects a fault that no real server has: every nth write is lost. */
  public void loseEveryNthWrite(int nth) {
    lostWriteInterval = nth;
  }
}
