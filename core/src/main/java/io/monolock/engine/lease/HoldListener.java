// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

/** Notifies the handle of a {@link Hold}. Called under the engine lock. */
public interface HoldListener {

  /** Reports that the hold was released or lost. */
  void onHoldEnded();

  /** Returns whether work is running that a closing locker would wait for instead of cancelling. */
  boolean hasFinishingWork();

  /**
   * Asks the handle to stop its work and release the hold.
   *
   * @param force whether to cancel even a body that would survive a cancellation
   */
  void onLockerClosing(boolean force);
}
