// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.store.LockKeys;
import io.monolock.store.StoreProblem;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The store could not do what it was asked: look at Redis. The driver's own exception is the cause.
 */
public final class LockStoreException extends LockException implements StoreProblem {

  /** Why the store could not do it. */
  private final Reason reason;

  /** Whether it is worth trying again. */
  private final boolean isTransient;

  /** Whether a limit of the locker caused the failure. */
  private final boolean isLimitExceeded;

  /**
   * For tests of code that handles it, and for lockers that wrap another one.
   *
   * @param keys the keys that were to be locked, or are
   * @param reason why the store could not do what it was asked
   * @param isTransient whether the same call may succeed later
   * @param message what could not be done, and what to do about it
   * @param cause the driver's own exception, or null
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
  private LockStoreException(Set<String> keys, String limitMessage) {
    super(keys, limitMessage, null, false);
    this.reason = Reason.UNAVAILABLE;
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
        "Cannot wait for the lock on "
            + LockKeys.shown(keys)
            + ": the locker has reached its limit "
            + setting
            + "="
            + limit
            + ". Retry later, reduce concurrency or raise the limit.");
  }

  /**
   * Returns whether the locker rejected the acquisition because of {@link
   * ReactiveLocker.Builder#maxWaiters} or {@link ReactiveLocker.Builder#maxAwaitedKeySets}.
   *
   * @return {@code true} if this process is overloaded; the store itself may be healthy
   */
  public boolean isLimitExceeded() {
    return isLimitExceeded;
  }

  /**
   * Why the store could not do what it was asked.
   *
   * @return the reason
   */
  @Override
  public Reason reason() {
    return reason;
  }

  /**
   * Whether the same call may succeed later.
   *
   * @return true if it is worth trying again
   */
  @Override
  public boolean isTransient() {
    return isTransient;
  }
}
