// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * What one thread holds on one key through the standard lock interfaces. It exists only from the
 * first lock to the last unlock, and only that thread uses it.
 *
 * <p>Holds are kept here rather than in a view, because callers may unlock through another view of
 * the same key.
 */
final class ThreadHold {

  private static final Map<Owner, ThreadHold> ALL = new ConcurrentHashMap<>();

  private static final Duration SHORTEST_TTL = Duration.ofMillis(10);

  private record Owner(ReactiveLocker locker, String key, Thread thread) {}

  private final Owner owner;
  private final BlockingLock handle;
  private final int permits;
  private final int weight;

  /** The hold count for each mode, which is identified by its number of permits. */
  private final Map<Integer, Integer> counts = new HashMap<>();

  private ThreadHold(Owner owner, BlockingLock handle, LockOptions options) {
    this.owner = owner;
    this.handle = handle;
    this.permits = options.permits();
    this.weight = options.weight();
  }

  /** Returns the calling thread's hold, or null. */
  static @Nullable ThreadHold find(ReactiveLocker locker, String key) {
    return ALL.get(new Owner(locker, key, Thread.currentThread()));
  }

  /** Makes the calling thread the owner of a handle that it has just acquired. */
  static void open(ReactiveLocker locker, String key, BlockingLock handle, LockOptions options) {
    ThreadHold hold =
        new ThreadHold(new Owner(locker, key, Thread.currentThread()), handle, options);
    hold.enter(options.permits());
    ALL.put(hold.owner, hold);
  }

  BlockingLock handle() {
    return handle;
  }

  /** Returns whether the handle excludes every caller that the given mode excludes. */
  boolean covers(LockOptions mode) {
    return permits == 1 || (permits == mode.permits() && weight >= mode.weight());
  }

  /** Lets the handle find a loss, with an extension that adds no time. Ignores store errors. */
  Mono<Void> checkWithStore() {
    Duration remaining = handle.remaining();
    return remaining.compareTo(SHORTEST_TTL) < 0
        ? Mono.empty()
        : handle.reactive().extend(remaining).onErrorComplete(LockException.class);
  }

  void enter(int mode) {
    counts.merge(mode, 1, Integer::sum);
  }

  /** Returns false if the mode is not held. The last exit from any mode closes the handle. */
  boolean exit(int mode) {
    if (!counts.containsKey(mode)) {
      return false;
    }
    counts.computeIfPresent(mode, (same, count) -> count == 1 ? null : count - 1);
    if (counts.isEmpty()) {
      ALL.remove(owner);
      handle.close();
    }
    return true;
  }
}
