// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The base class of the errors that a locker signals. Each subclass calls for a different response:
 *
 * <ul>
 *   <li>{@link LockNotAcquiredException}: the lock is busy; retry later.
 *   <li>{@link LockLostException}: the lock is no longer held; stop the work.
 *   <li>{@link LockStoreException}: the store failed or the locker is overloaded; retry if the
 *       error is transient.
 *   <li>{@link LockerClosedException}: the locker is shutting down.
 * </ul>
 */
public abstract sealed class LockException extends RuntimeException
    permits LockNotAcquiredException, LockLostException, LockStoreException, LockerClosedException {

  /** The keys of the affected lock. */
  private final Set<String> keys;

  LockException(
      Set<String> keys, String message, @Nullable Throwable cause, boolean writableStackTrace) {
    super(message, cause, true, writableStackTrace);
    this.keys = keys;
  }

  /**
   * Returns the keys of the affected lock.
   *
   * @return an immutable, sorted set
   */
  public final Set<String> keys() {
    return keys;
  }

  /**
   * Returns the HTTP status for a request that failed with this error. Do not send the message with
   * it, which names keys and servers.
   *
   * <p>The Spring Boot starter's {@code monolock.web.*} properties change only the starter's own
   * responses, not this value.
   *
   * @return 423 for a busy lock; 409 for a lost lock, or 503 if a store error caused the loss; 503
   *     for a transient store error or a closed locker; 500 for a permanent store error
   */
  public final int httpStatus() {
    if (this instanceof LockNotAcquiredException) {
      return 423;
    }
    if (this instanceof LockLostException lost) {
      return switch (lost.reason()) {
        case UNREACHABLE, REFUSED -> 503;
        case EXPIRED, TAKEN, MAX_HOLD, RELEASED -> 409;
      };
    }
    return this instanceof LockStoreException failure && !failure.isTransient() ? 500 : 503;
  }
}
