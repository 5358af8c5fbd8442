// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import org.jspecify.annotations.Nullable;

/** Lets the wait queues take over released keys. Called under the engine lock. */
public interface LeaseListener {

  /** Returns whether a waiter can reuse the lease of a released hold without a store command. */
  boolean canHandOff(Hold released);

  /** Gives the lease to that waiter. Called in the same transition as {@link #canHandOff}. */
  void handOff(Hold released);

  /**
   * Offers to replace a release command by a transfer to a waiter's token.
   *
   * @return true if a transfer was started, which then supplies the release command's response
   */
  boolean tryTransfer(LeaseCommand<Boolean> release);

  /**
   * Reports that keys were released or lost, and so may be available.
   *
   * @param owner the lease that had the keys, or null after a force release
   */
  void onKeysFreed(LockKeys keys, @Nullable Lease owner);

  /** Reports that the load of the {@link RefreshThrottle} has fallen. */
  void onRefreshAnswered();
}
