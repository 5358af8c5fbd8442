// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

/**
 * Classifies a store error. It is implemented by {@link StoreFailure}, which stores signal, and
 * {@code LockStoreException}, which callers of a locker receive.
 */
public interface StoreProblem {

  /** The category of a store error. */
  enum Reason {
    /** The request was not sent, because there was no connection or the locker was overloaded. */
    UNAVAILABLE,
    /** A read-only request timed out. */
    TIMEOUT,
    /**
     * The request was sent but timed out or lost its connection, so it may have taken effect. Any
     * keys that it acquired are released in the background.
     */
    UNKNOWN_OUTCOME,
    /**
     * The server cannot run the request now, for example because it is loading, busy, read-only or
     * out of memory.
     */
    SERVER_STATE,
    /** The server has too few replicas to accept or confirm a write. */
    NOT_REPLICATED,

    /**
     * The server may have lost a lock that is still held, because it is evicting keys or has just
     * restarted. Nothing is granted until that has passed.
     */
    NOT_DURABLE,
    /**
     * Authentication, an ACL check or TLS certificate validation failed. See {@code
     * docs/operations.md} for the required permissions.
     */
    PERMISSION,
    /**
     * The request can never succeed, for example because a key contains application data or the
     * keys span hash slots.
     */
    MISUSE;

    /**
     * Returns whether a working server's grants do not count because they could be lost. That is
     * not an outage: another process may hold the lock.
     *
     * @return {@code true} for {@link #NOT_REPLICATED} and {@link #NOT_DURABLE}
     */
    public boolean withholdsGrants() {
      return this == NOT_REPLICATED || this == NOT_DURABLE;
    }
  }

  /**
   * Returns the category of the failure.
   *
   * @return the reason
   */
  Reason reason();

  /**
   * Returns whether the same call may succeed later.
   *
   * @return {@code true} if the call can be retried
   */
  boolean isTransient();
}
