// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.SmallSet;
import io.monolock.store.LockKeys;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The keys that this locker has begun to give up and that the store may still see as held or
 * awaited. A refusal that they may have caused says nothing about other callers.
 */
public final class PendingReleases {

  /** The result of {@link #mark} if nothing is pending. */
  public static final long NONE = 0;

  /** One lease's cleanup of a key set. */
  record Entry(long number, LockKeys keys) implements KeyedSet.Element {}

  /** Each set is in the order of the entries' numbers. */
  private final Map<String, SmallSet<Entry>> byKey = new HashMap<>();

  private final Map<Entry, SmallSet<Runnable>> listeners = new HashMap<>();
  private long lastNumber = NONE;

  Entry add(LockKeys keys) {
    Entry entry = new Entry(++lastNumber, keys);
    keys.asList().forEach(key -> byKey.computeIfAbsent(key, first -> new SmallSet<>()).add(entry));
    return entry;
  }

  void remove(Entry entry) {
    for (String key : entry.keys().asList()) {
      byKey.computeIfPresent(
          key, (same, entries) -> entries.remove(entry) && entries.isEmpty() ? null : entries);
    }
    SmallSet<Runnable> waiting = listeners.isEmpty() ? null : listeners.remove(entry);
    if (waiting != null) {
      waiting.toList().forEach(Runnable::run);
    }
  }

  /** Returns a mark that covers what is now pending on any of the keys, or {@link #NONE}. */
  public long mark(LockKeys keys) {
    return find(keys, lastNumber) == null ? NONE : lastNumber;
  }

  /** Runs a task, under the engine lock, once nothing that the mark covers is pending. */
  public void whenFinished(LockKeys keys, long mark, Runnable task) {
    Entry entry = find(keys, mark);
    if (entry == null) {
      task.run();
    } else {
      listeners
          .computeIfAbsent(entry, first -> new SmallSet<>())
          .add(() -> whenFinished(keys, mark, task));
    }
  }

  private @Nullable Entry find(LockKeys keys, long mark) {
    for (String key : keys.asList()) {
      SmallSet<Entry> entries = byKey.get(key);
      Entry oldest = entries == null ? null : entries.find(any -> true);
      if (oldest != null && oldest.number() <= mark) {
        return oldest;
      }
    }
    return null;
  }
}
