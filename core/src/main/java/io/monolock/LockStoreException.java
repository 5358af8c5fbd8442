// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.internal.Text;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a store operation failed, or that the locker rejected it {@linkplain
 * #isLimitExceeded because of overload}. It does not indicate whether the lock is busy. The cause
 * is the driver's exception, if there is one.
 */
public final class LockStoreException extends LockException implements StoreProblem {

  /** The category of the failure. */
  private final Reason reason;

  /** Whether a retry may succeed. */
  private final boolean isTransient;

  /** Whether a limit of the locker caused the failure. */
  private final boolean isLimitExceeded;

  /**
   * Creates an exception, for tests and locker decorators.
   *
   * @param keys the keys of the affected lock
   * @param reason the category of the failure
   * @param isTransient whether the same call may succeed later
   * @param message the failed operation and the fix
   * @param cause the driver's exception, or null
   */
  public LockStoreException(
      Set<String> keys,
      Reason reason,
      boolean isTransient,
      String message,
      @Nullable Throwable cause) {
    super(keys, message, cause, true);
    this.reason = reason;
    this.isTransient = isTransient;
    this.isLimitExceeded = false;
  }

  /** Omits the stack trace, because rejecting a caller under overload has to be cheap. */
  private LockStoreException(Set<String> keys, Reason reason, String limitMessage) {
    super(keys, limitMessage, null, false);
    this.reason = reason;
    this.isTransient = true;
    this.isLimitExceeded = true;
  }

  /**
   * Creates the error for an acquisition that the locker rejects because too many are waiting.
   *
   * @param keys the requested keys
   * @param setting the name of the builder setting, such as {@code maxWaiters}
   * @param limit the configured value of that setting
   * @return a transient error with reason {@code UNAVAILABLE} and no stack trace
   */
  public static LockStoreException limitExceeded(Set<String> keys, String setting, int limit) {
    return new LockStoreException(
        keys,
        Reason.UNAVAILABLE,
        "Cannot wait for the lock on "
            + Text.shown(keys)
            + ": the locker has reached its limit "
            + setting
            + "="
            + limit
            + ". Retry later, reduce concurrency or raise the limit.");
  }

  /**
   * Creates the error for an acquisition that has spent most of its time behind other acquisitions,
   * while the store was responding.
   *
   * @param keys the requested keys
   * @param waited how long the acquisition has waited
   * @param wasSent whether an attempt was sent, which makes the reason {@code UNKNOWN_OUTCOME}
   *     instead of {@code UNAVAILABLE}
   * @return a transient error without a stack trace
   */
  public static LockStoreException overloaded(Set<String> keys, Duration waited, boolean wasSent) {
    return new LockStoreException(
        keys,
        wasSent ? Reason.UNKNOWN_OUTCOME : Reason.UNAVAILABLE,
        "Could not acquire the lock on "
            + Text.shown(keys)
            + " within "
            + waited.toMillis()
            + " ms: calls arrive faster than the store serves them. Retry later or reduce"
            + " concurrency.");
  }

  /**
   * Returns whether the locker rejected the acquisition because of {@link
   * ReactiveLocker.Builder#maxWaiters} or {@link ReactiveLocker.Builder#maxAwaitedKeySets}, or
   * because it was {@linkplain #overloaded too busy to complete it} in time.
   *
   * @return {@code true} if this process is overloaded; the store itself may be healthy
   */
  public boolean isLimitExceeded() {
    return isLimitExceeded;
  }

  /**
   * Returns the category of the failure.
   *
   * @return the reason
   */
  @Override
  public Reason reason() {
    return reason;
  }

  /**
   * Returns whether the same call may succeed later.
   *
   * @return {@code true} if the call can be retried
   */
  @Override
  public boolean isTransient() {
    return isTransient;
  }
}
