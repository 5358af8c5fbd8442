// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

/**
 * Controls replies that a {@link FaultProxy} is delaying. Later replies on the same connection
 * queue behind them; none is dropped or reordered.
 */
public interface HeldReplies extends AutoCloseable {

  /**
   * Checks whether a reply is being held.
   *
   * @return true from the arrival of the first held reply until {@link #release()}
   */
  boolean isHolding();

  /** Forwards all held replies and stops holding. Releasing is idempotent. */
  void release();

  /** Calls {@link #release()}. */
  @Override
  default void close() {
    release();
  }
}
