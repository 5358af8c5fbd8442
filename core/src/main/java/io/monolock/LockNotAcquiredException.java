// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a lock was still busy when waiting ended. This is an expected outcome, so the
 * exception has no stack trace.
 *
 * <p>The {@linkplain LockOptions#retry() retry spec} also receives this exception for each attempt
 * that finds the lock busy.
 */
public final class LockNotAcquiredException extends LockException {

  /** The number of attempts sent to the store. */
  private final int attempts;

  /** The time spent waiting. */
  private final Duration waited;

  /** The holder's remaining TTL, or null if unlimited or unknown. */
  private final @Nullable Duration retryAfter;

  /** Whether the subscriber cancelled. */
  private final boolean cancelled;

  /**
   * Creates an exception, for tests and locker decorators.
   *
   * @param keys the requested keys
   * @param attempts the number of attempts sent to the store; zero if the caller was queued behind
   *     other local callers
   * @param waited the time from subscription until waiting ended
   * @param retryAfter the holder's remaining TTL; null if a key has no TTL or the store was not
   *     queried
   */
  public LockNotAcquiredException(
      Set<String> keys, int attempts, Duration waited, @Nullable Duration retryAfter) {
    this(keys, message(keys, attempts, waited, retryAfter), attempts, waited, retryAfter, false);
  }

  private LockNotAcquiredException(
      Set<String> keys,
      String message,
      int attempts,
      Duration waited,
      @Nullable Duration retryAfter,
      boolean cancelled) {
    super(keys, message, null, false);
    this.attempts = attempts;
    this.waited = waited;
    this.retryAfter = retryAfter;
    this.cancelled = cancelled;
  }

  /**
   * Creates the exception that a {@link LockObserver} receives when a waiting subscriber cancels.
   *
   * @param keys the requested keys
   * @param attempts the number of attempts sent to the store
   * @param waited the time from subscription to cancellation
   * @return an exception whose {@link #isCancelled} is true
   */
  public static LockNotAcquiredException cancelled(
      Set<String> keys, int attempts, Duration waited) {
    String message =
        "The subscription was cancelled while waiting for the lock on "
            + Text.shown(keys)
            + ", after "
            + waited.toMillis()
            + " ms";
    return new LockNotAcquiredException(keys, message, attempts, waited, null, true);
  }

  /**
   * Returns a copy whose message also gives a likely cause, for adapters that know more about the
   * caller.
   *
   * @param hint the sentences to append
   * @return an exception with the same properties
   */
  public LockNotAcquiredException withHint(String hint) {
    return new LockNotAcquiredException(
        keys(), getMessage() + " " + hint, attempts, waited, retryAfter, cancelled);
  }

  private static String message(
      Set<String> keys, int attempts, Duration waited, @Nullable Duration retryAfter) {
    if (attempts == 0 && (waited.toMillis() == 0 || retryAfter == null)) {
      return "Could not acquire the lock on "
          + Text.shown(keys)
          + ": other callers in this process are ahead in the queue. Retry later or wait longer (waitAtMost).";
    }
    return "Could not acquire the lock on "
        + Text.shown(keys)
        + " after "
        + attempts
        + (attempts == 1 ? " attempt" : " attempts")
        + " in "
        + waited.toMillis()
        + " ms: "
        + (retryAfter == null
            ? "a key never expires and may contain application data. Check it with ReactiveLocker.inspect(key)."
            : "it is held by another caller whose lease expires in "
                + retryAfter.toMillis()
                + " ms. Retry later or wait longer (waitAtMost).");
  }

  /**
   * Returns the number of attempts sent to the store.
   *
   * @return the count, excluding the extra attempt that registers for wake-up notifications
   */
  public int attempts() {
    return attempts;
  }

  /**
   * Returns how long the caller waited.
   *
   * @return the time from subscription until waiting ended
   */
  public Duration waited() {
    return waited;
  }

  /**
   * Returns a hint for when to retry. The holder may release the lock earlier or extend its lease.
   *
   * @return the holder's remaining TTL; empty if a key has no TTL, or if the store was not queried
   *     because other local callers were ahead
   */
  public Optional<Duration> retryAfter() {
    return Optional.ofNullable(retryAfter);
  }

  /**
   * Returns whether waiting ended because the subscriber cancelled. Only a {@link LockObserver}
   * receives such an exception.
   *
   * @return {@code true} for a cancellation
   */
  public boolean isCancelled() {
    return cancelled;
  }
}
