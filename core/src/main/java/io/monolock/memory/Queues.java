// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.memory.KeyQueue.Entry;
import io.monolock.memory.KeyQueue.Position;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The FIFO queue of each key. All times are in nanoseconds of the clock, which may overflow. */
final class Queues {

  /** An entry keeps its arrival time unless the waiter reports one that differs by this much. */
  private static final long TOLERANCE = Duration.ofSeconds(1).toNanos();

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
            .flatMap(key -> Stream.ofNullable(entry(key, token, now)))
            .mapToLong(entry -> entry.arrival() - reported)
            .filter(difference -> Math.abs(difference) < TOLERANCE)
            .min()
            .orElse(0);
  }

  @Nullable Entry entry(String key, String token, long now) {
    KeyQueue queue = pruned(key, now);
    return queue == null ? null : queue.get(token);
  }

  /** See {@link KeyQueue#position}. */
  Position position(String key, Entry waiter, int holders, long now) {
    KeyQueue queue = pruned(key, now);
    return queue == null ? Position.FIRST : queue.position(waiter, holders, now);
  }

  /** See {@link KeyQueue#wake}. */
  List<String> wake(String key, int holders, long now) {
    KeyQueue queue = pruned(key, now);
    return queue == null ? List.of() : queue.wake(holders);
  }

  private @Nullable KeyQueue pruned(String key, long now) {
    return queues.computeIfPresent(
        key,
        (any, queue) -> {
          queue.prune(now);
          return queue.size() == 0 ? null : queue;
        });
  }

  /** Adds, moves or renews an entry. */
  void enqueue(String key, Entry entry) {
    queues.computeIfAbsent(key, any -> new KeyQueue()).put(entry);
  }

  /** Returns the number of entries that have not expired. */
  int length(String key, long now) {
    KeyQueue queue = pruned(key, now);
    return queue == null ? 0 : queue.size();
  }

  boolean hasOthers(String key, String token, long now) {
    KeyQueue queue = pruned(key, now);
    return queue != null && queue.size() > (queue.get(token) == null ? 0 : 1);
  }

  /** Removes an entry, and returns whether there was one. */
  boolean leave(String key, String token) {
    KeyQueue queue = queues.get(key);
    if (queue == null || !queue.remove(token)) {
      return false;
    }
    if (queue.size() == 0) {
      queues.remove(key);
    }
    return true;
  }

  /** Drops all expired entries. */
  void sweep(long now) {
    queues.values().forEach(queue -> queue.prune(now));
    queues.values().removeIf(queue -> queue.size() == 0);
  }

  int size() {
    return queues.size();
  }
}
