// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.retry.Retry;

/** What one thread holds on one key through the standard lock interfaces. */
final class ThreadHold {

  private static final Duration SHORTEST_TTL = Duration.ofMillis(10);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /** Covers a restart, and is about as long as Redisson retries a command. */
  private static final Duration DEFAULT_WAIT_TO_CONFIRM = Duration.ofSeconds(10);

  private final BlockingLock handle;
  private final LockOptions options;

  /** The hold count for each mode, which is identified by its number of permits. */
  private final Map<Integer, Integer> counts = new HashMap<>();

  /** The hold count from which the lease is refreshed, or zero while it is fixed. */
  private int refreshedFrom;

  /** Whether the store has said that the key is gone. Written on a thread of the locker. */
  private volatile boolean missing;

  ThreadHold(BlockingLock handle, LockOptions options) {
    this.handle = handle;
    this.options = options;
    this.refreshedFrom = options.autoRefresh() ? 1 : 0;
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
    if (mode.autoRefresh() && refreshedFrom == 0) {
      refreshedFrom = count();
      handle.reactive().refreshFor(mode.maxHold());
    }
  }

  /** Returns whether this was the last exit from any mode. */
  boolean exit(LockOptions mode) {
    counts.computeIfPresent(mode.permits(), (same, count) -> count == 1 ? null : count - 1);
    if (refreshedFrom > 1 && count() < refreshedFrom) {
      refreshedFrom = 0;
      handle.reactive().refreshFor(SHORTEST_TTL);
    }
    return counts.isEmpty();
  }

  boolean isValid() {
    return !missing && handle.isValid();
  }

  boolean isEndedFixedLease() {
    return refreshedFrom == 0 && !isValid();
  }

  void ensureValid() {
    handle.ensureHeld();
    throwIfMissing();
  }

  /** Restarts a fixed lease. Fails with a store error, but a loss only invalidates the hold. */
  Mono<Void> renew(LockOptions mode) {
    return retried(handle.reactive().extend(mode.ttl()), mode.waitForStore());
  }

  /** Lets the handle find a loss, with an extension that adds no time. Ignores store errors. */
  Mono<Void> check(Duration waitForStore) {
    Mono<Void> extension =
        Mono.defer(
            () -> {
              Duration ttl = handle.remaining();
              return ttl.compareTo(SHORTEST_TTL) < 0 ? Mono.empty() : handle.reactive().extend(ttl);
            });
    return retried(extension, waitForStore).onErrorComplete(LockStoreException.class);
  }

  /** Asks whether the key is still owned, with a command that neither writes nor is batched. */
  Mono<Void> read(Duration waitForStore) {
    Mono<Void> read =
        handle
            .reactive()
            .ttl()
            .filter(ttl -> ttl.isZero() && handle.isValid())
            .delayUntil(
                none -> {
                  missing = true;
                  // The locker must know too, or it could hand the lock to a local waiter.
                  return check(Duration.ZERO);
                })
            .then();
    return retried(read, waitForStore);
  }

  /** Repeats a call after transient errors. Once the lease has ended, every call ends at once. */
  private static Mono<Void> retried(Mono<Void> call, Duration limit) {
    Scheduler timer = Schedulers.parallel();
    long startedAt = timer.now(TimeUnit.NANOSECONDS);
    return call.retryWhen(
            Retry.fixedDelay(Long.MAX_VALUE, RETRY_DELAY)
                .filter(
                    error ->
                        error instanceof LockStoreException failure
                            && failure.isTransient()
                            && timer.now(TimeUnit.NANOSECONDS) - startedAt < limit.toNanos()))
        .onErrorComplete(
            error -> error instanceof LockLostException || error instanceof LockerClosedException);
  }

  /**
   * Asks the store about the lock, and waits through a short outage.
   *
   * @return the last error if the outage lasted longer, or null
   */
  @Nullable LockStoreException confirm() {
    Duration limit =
        options.waitForStore().isZero() ? DEFAULT_WAIT_TO_CONFIRM : options.waitForStore();
    try {
      if (isValid()) {
        Awaiter.subscribeTo(read(limit)).awaitUninterruptibly();
      }
      return null;
    } catch (LockStoreException e) {
      // Without the permission to read a TTL, for example, the local state decides.
      return e.isTransient() ? e : null;
    }
  }

  /**
   * Releases the lock, and throws unless it is known to have been held to the end. The release
   * cannot show that: a local handoff sends no command, and a repeated release does not know who
   * deleted the key.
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
