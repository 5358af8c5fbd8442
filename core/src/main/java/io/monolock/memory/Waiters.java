// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import io.monolock.store.LockKeys;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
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
 * <p>A subscriber whose token is queued for a key is woken only by that token. The others are woken
 * when the key may have room: with a token only once for each of its attempts, so that a release
 * costs nothing for those that have yet to act on the previous one.
 */
final class Waiters {

  private final Scheduler clock;
  private final Consumer<String> onExpiry;
  private final Map<String, AwaitedKey> awaited = new HashMap<>();

  /** Takes the callback for the expiry of a key that has waiters. */
  Waiters(Scheduler clock, Consumer<String> onExpiry) {
    this.clock = clock;
    this.onExpiry = onExpiry;
  }

  /** Adds a subscriber; a null token stands for any token. */
  void add(LockKeys keys, @Nullable String token, Runnable waiter) {
    for (String key : keys.asList()) {
      AwaitedKey entry = awaited.computeIfAbsent(key, any -> new AwaitedKey());
      entry.byToken.computeIfAbsent(token, any -> new LinkedHashSet<>()).add(waiter);
      if (token != null) {
        entry.unqueued.add(waiter);
      }
    }
  }

  void remove(LockKeys keys, @Nullable String token, Runnable waiter) {
    for (String key : keys.asList()) {
      AwaitedKey entry = awaited.get(key);
      if (entry != null) {
        entry.unqueued.remove(waiter);
        entry.byToken.computeIfPresent(
            token, (any, all) -> all.remove(waiter) && all.isEmpty() ? null : all);
        if (entry.byToken.isEmpty()) {
          entry.timer.dispose();
          awaited.remove(key);
        }
      }
    }
  }

  /** Records whether a token waits for a key in its queue. */
  void setQueued(String key, String token, boolean isQueued) {
    AwaitedKey entry = awaited.get(key);
    if (entry != null) {
      of(key, token).forEach(isQueued ? entry.unqueued::remove : entry.unqueued::add);
    }
  }

  Collection<Runnable> of(String key, String token) {
    AwaitedKey entry = awaited.get(key);
    return entry == null ? Set.of() : entry.byToken.getOrDefault(token, Set.of());
  }

  /** Adds the subscribers that are not queued and that are to be woken. */
  void collectUnqueued(String key, Collection<Runnable> toWake) {
    AwaitedKey entry = awaited.get(key);
    if (entry != null) {
      toWake.addAll(entry.byToken.getOrDefault(null, Set.of()));
      toWake.addAll(entry.unqueued);
      entry.unqueued = new LinkedHashSet<>(); // clear() would cost as much as its largest size.
    }
  }

  /** Replaces the expiry timer of a key that has waiters. */
  void expireAfter(String key, long nanos) {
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
      // The waiters retry without a wake-up.
      return Disposables.disposed();
    }
  }

  int size() {
    return awaited.size();
  }

  private static final class AwaitedKey {
    final Map<@Nullable String, Set<Runnable>> byToken = new HashMap<>();
    Set<Runnable> unqueued = new LinkedHashSet<>();
    Disposable timer = Disposables.disposed();
  }
}
