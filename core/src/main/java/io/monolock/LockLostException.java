// SPDX-License-Identifier: Apache-2.0
package io.monolock;

import io.monolock.internal.Text;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Signals that a lock is no longer held. Another caller may hold it now, so the work that it
 * protects must stop.
 */
public final class LockLostException extends LockException {

  /** The reason why a lock was lost. */
  public enum Reason {
    /**
     * The deadline passed because the lock was not kept alive, or because a refresh ran too late,
     * for example after a long garbage collection pause.
     */
    EXPIRED(
        "it expired before it was refreshed; check for long pauses, increase the TTL or keep the lock alive"),
    /**
     * The store reported that the holder no longer owns a key. The key was deleted, evicted, lost
     * in a failover or restart, or acquired by another holder.
     */
    TAKEN(
        "a key was deleted or acquired by another holder; check for a force release, eviction, failover or Redis restart"),
    /** The deadline passed while the store was unreachable. */
    UNREACHABLE(
        "it expired while the store was unreachable; check the connection or increase the TTL"),
    /**
     * The deadline passed while the store rejected refreshes. The cause has the details, such as a
     * missing permission, a read-only server or a partly migrated hash slot.
     */
    REFUSED("it expired because the store rejected refreshes; see the cause"),
    /** The lock reached {@link LockOptions#maxHold()} and was not refreshed further. */
    MAX_HOLD("it reached its maximum hold time; increase maxHold if the work takes longer"),
    /** This handle, or another handle with the same owner token, was released. */
    RELEASED("the handle was released");

    /** The explanation used in the exception message. */
    private final String text;

    Reason(String text) {
      this.text = text;
    }
  }

  /** The reason for the loss. */
  private final Reason reason;

  /**
   * Creates an exception without a cause, for tests and locker decorators.
   *
   * @param keys the keys of the lock
   * @param reason the reason for the loss
   */
  public LockLostException(Set<String> keys, Reason reason) {
    this(keys, reason, null);
  }

  /**
   * Creates an exception with the error of the last refresh as its cause.
   *
   * @param keys the keys of the lock
   * @param reason the reason for the loss
   * @param cause the refresh error, or null if no refresh failed
   */
  public LockLostException(Set<String> keys, Reason reason, @Nullable LockStoreException cause) {
    this(
        keys,
        "Lost the lock on "
            + Text.shown(keys)
            + " ("
            + reason
            + "): "
            + reason.text
            + ". Stop the work that it protects.",
        reason,
        cause);
  }

  private LockLostException(
      Set<String> keys, @Nullable String message, Reason reason, @Nullable Throwable cause) {
    super(keys, String.valueOf(message), cause, true);
    this.reason = reason;
  }

  /**
   * Returns a copy whose message also gives a likely cause.
   *
   * @param hint the sentences to append
   * @return an exception with the same properties
   */
  public LockLostException withHint(String hint) {
    return new LockLostException(keys(), getMessage() + " " + hint, reason, getCause());
  }

  /**
   * Returns a copy with the calling thread's stack trace, for adapters that throw the loss.
   *
   * @return an exception with the same message and properties, and no suppressed exceptions
   */
  public LockLostException copy() {
    return new LockLostException(keys(), getMessage(), reason, getCause());
  }

  /**
   * Returns why the lock was lost.
   *
   * @return the reason
   */
  public Reason reason() {
    return reason;
  }
}
