// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import org.jspecify.annotations.Nullable;

/**
 * The error that a {@link LockStore} signals. The locker converts it to a {@code
 * LockStoreException}, adding the keys and the operation.
 */
public final class StoreFailure extends RuntimeException implements StoreProblem {

  /** The category of the failure. */
  private final Reason reason;

  /** Whether a retry may succeed. */
  private final boolean isTransient;

  /** Whether the operation may have been partly applied. */
  private final boolean isHalfDone;

  /**
   * Creates a failure.
   *
   * @param reason the category of the failure
   * @param isTransient whether the same call may succeed later
   * @param message the problem and its fix, without tokens or passwords
   * @param cause the driver's exception, or null
   */
  public StoreFailure(
      Reason reason, boolean isTransient, String message, @Nullable Throwable cause) {
    this(reason, isTransient, message, cause, false);
  }

  private StoreFailure(
      Reason reason,
      boolean isTransient,
      String message,
      @Nullable Throwable cause,
      boolean isHalfDone) {
    super(message, cause);
    this.reason = reason;
    this.isTransient = isTransient;
    this.isHalfDone = isHalfDone;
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

  /**
   * Returns whether the operation may have taken effect despite the failure. The locker releases
   * the keys of such an acquisition.
   *
   * @return {@code true} for {@code TIMEOUT}, {@code UNKNOWN_OUTCOME}, {@code NOT_REPLICATED} and
   *     failures created by {@link #halfDone}
   */
  public boolean isInDoubt() {
    return switch (reason) {
      case TIMEOUT, UNKNOWN_OUTCOME, NOT_REPLICATED -> true;
      case UNAVAILABLE, SERVER_STATE, PERMISSION, MISUSE -> isHalfDone;
    };
  }

  /**
   * Marks the operation as possibly partly applied, for example a script that lacked the permission
   * for its last command.
   *
   * @return a copy with the same reason that is in doubt
   */
  public StoreFailure halfDone() {
    return new StoreFailure(reason, isTransient, "" + getMessage(), getCause(), true);
  }

  /**
   * Converts the failure of one step into the failure of a multi-step operation whose other steps
   * may have taken effect.
   *
   * @return this failure if it is permanent or already in doubt; otherwise an {@code
   *     UNKNOWN_OUTCOME} failure caused by it
   */
  public StoreFailure inDoubt() {
    return isInDoubt() || !isTransient
        ? this
        : new StoreFailure(Reason.UNKNOWN_OUTCOME, true, "" + getMessage(), this);
  }
}
