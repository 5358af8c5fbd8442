// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** What one thread holds on one key through the standard lock interfaces. */
final class ThreadHold {

  private static final Duration SHORTEST_TTL = Duration.ofMillis(10);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /** Lettuce's default command timeout, for which a blocking client waits through an outage. */
  private static final Duration DEFAULT_WAIT_FOR_STORE = Duration.ofSeconds(60);

  private final BlockingLock handle;
  private final LockOptions options;

  /** The hold count for each mode, which is identified by its number of permits. */
  private final Map<Integer, Integer> counts = new HashMap<>();

  private boolean refreshed;

  /** Whether the store has said that the key is gone. Written on a thread of the locker. */
  private volatile boolean missing;

  ThreadHold(BlockingLock handle, LockOptions options) {
    this.handle = handle;
    this.options = options;
    this.refreshed = options.autoRefresh();
    counts.put(options.permits(), 1);
  }

  /** Returns whether the handle excludes every caller that the given mode excludes. */
  boolean covers(LockOptions mode) {
    return options.permits() == 1
        || (options.permits() == mode.permits() && options.weight() >= mode.weight());
  }

  boolean isEnteredIn(LockOptions mode) {
    return counts.containsKey(mode.permits());
  }

  int count() {
    return counts.values().stream().mapToInt(Integer::intValue).sum();
  }

  void enter(LockOptions mode) {
    counts.merge(mode.permits(), 1, Integer::sum);
    if (mode.autoRefresh() && !refreshed) {
      refreshed = true;
      handle.reactive().refreshFor(mode.maxHold());
    }
  }

  /** Returns whether this was the last exit from any mode. */
  boolean exit(LockOptions mode) {
    counts.computeIfPresent(mode.permits(), (same, count) -> count == 1 ? null : count - 1);
    return counts.isEmpty();
  }

  boolean isValid() {
    return !missing && handle.isValid();
  }

  boolean isEndedFixedLease() {
    return !refreshed && !isValid();
  }

  void ensureValid() {
    handle.ensureHeld();
    throwIfMissing();
  }

  /** Extends the lease, which lets the handle find a loss. Ignores store errors. */
  Mono<Void> extendToAtLeast(Duration lease) {
    Duration ttl = Collections.max(List.of(lease, handle.remaining()));
    return ttl.compareTo(SHORTEST_TTL) < 0
        ? Mono.empty()
        : handle.reactive().extend(ttl).onErrorComplete(LockException.class);
  }

  /** Asks the store once whether the key is still owned, with a command that writes nothing. */
  Mono<Void> check() {
    return handle
        .reactive()
        .ttl()
        .filter(ttl -> ttl.isZero() && handle.isValid())
        .delayUntil(
            none -> {
              missing = true;
              // The locker must know too, or it could hand the lock to a local waiter.
              return extendToAtLeast(Duration.ZERO);
            })
        .then();
  }

  /**
   * Checks the lock, and waits through an outage for as long as the lease is valid.
   *
   * @return the last error if the outage outlasted {@code waitForStore}, or null
   */
  @Nullable LockStoreException confirm() {
    Duration limit =
        options.waitForStore().isZero() ? DEFAULT_WAIT_FOR_STORE : options.waitForStore();
    Scheduler timer = Schedulers.parallel();
    long startedAt = timer.now(TimeUnit.NANOSECONDS);
    Mono<Void> check = check();
    while (isValid()) {
      try {
        Awaiter.subscribeTo(check).awaitUninterruptibly();
        break;
      } catch (LockException e) {
        if (!(e instanceof LockStoreException failure && failure.isTransient())) {
          break; // Without the permission to read a TTL, for example, the local state decides.
        }
        if (timer.now(TimeUnit.NANOSECONDS) - startedAt >= limit.toNanos()) {
          return failure;
        }
        check = check().delaySubscription(RETRY_DELAY, timer);
      }
    }
    return null;
  }

  /**
   * Releases the lock, and throws unless it was held to the end. The release cannot show that: a
   * local handoff sends no command, and a repeated release does not know who deleted the key.
   */
  void confirmAndClose() {
    LockStoreException outage;
    try (handle) {
      outage = confirm();
    }
    throwIfMissing();
    if (outage != null) {
      throw outage;
    }
  }

  /** Closes a hold that is no longer valid, and returns the reason. */
  LockException closeAfterLoss() {
    try {
      handle.close();
      return lost(LockLostException.Reason.TAKEN);
    } catch (LockException e) {
      return e;
    }
  }

  /** Closes an expired hold without waiting, and returns its loss. */
  LockException discard() {
    handle.closeInBackground();
    return lost(LockLostException.Reason.EXPIRED);
  }

  private void throwIfMissing() {
    if (missing) {
      throw lost(LockLostException.Reason.TAKEN);
    }
  }

  private LockLostException lost(LockLostException.Reason reason) {
    return new LockLostException(handle.keys(), reason);
  }
}
