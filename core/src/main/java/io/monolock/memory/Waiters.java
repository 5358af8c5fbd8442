// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.store.LockKeys;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.scheduler.Scheduler;

/**
 * The wake-up subscribers of each key, and an expiry timer for each key that has subscribers.
 *
 * <p>A waiter far back in a queue is parked: it is not woken until its predecessor leaves the
 * queue.
 */
final class Waiters {

  /** The attempts that a subscriber makes; a null token stands for any token. */
  record Attempts(LockKeys keys, @Nullable String token) {}

  /** Identifies a queue entry. */
  record Queued(String key, String token) {}

  private record Parked(LockKeys keys, Runnable waiter) {}

  private final Scheduler clock;
  private final Consumer<String> onExpiry;
  private final Map<String, AwaitedKey> awaited = new HashMap<>();
  private final Map<Attempts, Set<Runnable>> subscribers = new HashMap<>();
  private final Map<Parked, Queued> predecessors = new HashMap<>();
  private final Map<Queued, Set<Parked>> successors = new HashMap<>();

  /**
   * @param onExpiry called with each key that has waiters, at its end
   */
  Waiters(Scheduler clock, Consumer<String> onExpiry) {
    this.clock = clock;
    this.onExpiry = onExpiry;
  }

  void add(Attempts attempts, Runnable waiter) {
    unpark(attempts.keys, attempts.token);
    subscribers.computeIfAbsent(attempts, any -> new LinkedHashSet<>()).add(waiter);
    for (String key : attempts.keys.asList()) {
      AwaitedKey entry = awaited.computeIfAbsent(key, any -> new AwaitedKey());
      entry.waiters.add(waiter);
      entry.subscribers++;
    }
  }

  void remove(Attempts attempts, Runnable waiter) {
    unpark(new Parked(attempts.keys, waiter));
    removeFrom(subscribers, attempts, waiter);
    for (String key : attempts.keys.asList()) {
      AwaitedKey entry = awaited.get(key);
      if (entry != null && entry.waiters.remove(waiter) && --entry.subscribers == 0) {
        entry.timer.dispose();
        awaited.remove(key);
      }
    }
  }

  private static <K, V> void removeFrom(Map<K, Set<V>> map, K key, V value) {
    map.computeIfPresent(key, (any, all) -> all.remove(value) && all.isEmpty() ? null : all);
  }

  /** Parks the subscriber that made an attempt, unless several could have made it. */
  void park(LockKeys keys, String token, Queued predecessor) {
    Parked parked = onlySubscriber(keys, token);
    if (parked != null) {
      predecessors.put(parked, predecessor);
      successors.computeIfAbsent(predecessor, any -> new LinkedHashSet<>()).add(parked);
      keys.asList().forEach(key -> of(key).remove(parked.waiter));
    }
  }

  private @Nullable Parked onlySubscriber(LockKeys keys, @Nullable String token) {
    Set<Runnable> all =
        subscribers.getOrDefault(
            new Attempts(keys, token),
            subscribers.getOrDefault(new Attempts(keys, null), Set.of()));
    return all.size() == 1 ? new Parked(keys, all.iterator().next()) : null;
  }

  void unpark(LockKeys keys, @Nullable String token) {
    Parked parked = predecessors.isEmpty() ? null : onlySubscriber(keys, token);
    if (parked != null) {
      unpark(parked);
    }
  }

  private void unpark(Parked parked) {
    Queued predecessor = predecessors.remove(parked);
    if (predecessor != null) {
      removeFrom(successors, predecessor, parked);
      parked.keys.asList().forEach(key -> of(key).add(parked.waiter));
    }
  }

  void unparkSuccessors(Queued predecessor) {
    List.copyOf(successors.getOrDefault(predecessor, Set.of())).forEach(this::unpark);
  }

  /** Returns the subscribers of a key that are not parked. */
  Collection<Runnable> of(String key) {
    AwaitedKey entry = awaited.get(key);
    return entry == null ? Set.of() : entry.waiters;
  }

  /** Sets the end of the key, in place of the previous one. */
  void endsAfter(String key, long nanos) {
    AwaitedKey entry = awaited.get(key);
    if (entry != null) {
      entry.timer.dispose();
      entry.timer = timer(key, nanos);
    }
  }

  private Disposable timer(String key, long nanos) {
    try {
      return clock.schedule(() -> onExpiry.accept(key), nanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      // waiters try again without being woken
      return Disposables.disposed();
    }
  }

  int size() {
    return awaited.size();
  }

  private static final class AwaitedKey {
    final Set<Runnable> waiters = new LinkedHashSet<>();
    int subscribers;
    Disposable timer = Disposables.disposed();
  }
}
