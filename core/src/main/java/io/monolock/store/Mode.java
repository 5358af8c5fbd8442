// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

/**
 * The holder limit and fairness of a request. The limit applies per request and is not stored with
 * the lock.
 *
 * @param permits the maximum number of holders including the caller: 1 for an exclusive lock,
 *     {@link #UNLIMITED} for a shared lock
 * @param fair whether an exclusive lock is granted in FIFO order across processes; locks with
 *     several holders always are
 */
public record Mode(int permits, boolean fair) {

  /** The number of permits that allows any number of holders. */
  public static final int UNLIMITED = Integer.MAX_VALUE;

  /** A non-fair exclusive lock. */
  public static final Mode EXCLUSIVE = new Mode(1, false);

  /**
   * Creates a mode.
   *
   * @param permits 1 or more
   * @param fair whether an exclusive lock is granted in FIFO order
   * @throws IllegalArgumentException if {@code permits} is less than 1
   */
  public Mode {
    if (permits < 1) {
      throw new IllegalArgumentException("permits must be 1 or more, was " + permits);
    }
  }
}
