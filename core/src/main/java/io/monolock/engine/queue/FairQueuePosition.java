// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;

/**
 * Decides whether the head of a wait queue joins the store's queue, which keeps FIFO order across
 * processes, and paces its attempts by its position there.
 *
 * <p>Readers, permit waiters and fair waiters always join. Ordinary writers are promoted to the
 * store's queue once they have been refused because of readers. Their entry blocks new readers,
 * which would otherwise starve them.
 */
final class FairQueuePosition {

  private boolean promotionSupported;
  private boolean writersPromoted;
  private int waitersAhead;
  private long positionChangedAt;

  /** The smoothed time that it takes to move up by one position. */
  private long timePerPosition = AttemptSchedule.MIN_WAKE_UP_GAP;

  FairQueuePosition(boolean promotionSupported) {
    this.promotionSupported = promotionSupported;
  }

  boolean usesStoreQueue(LockOptions options) {
    return writersPromoted || isAlwaysFair(options);
  }

  /** Returns whether a waiter uses the store's queue although its options do not ask for that. */
  boolean isPromoted(LockOptions options) {
    return writersPromoted && !isAlwaysFair(options);
  }

  void onBlockedByReaders() {
    writersPromoted = promotionSupported;
  }

  /** Stops promoting writers because the store rejects it, for example for lack of permissions. */
  void disablePromotion() {
    promotionSupported = false;
    writersPromoted = false;
  }

  /**
   * Records the position that a refusal reported.
   *
   * @return how long to defer wake-ups: half the expected time until the waiter is next
   */
  long onPosition(int ahead, long now) {
    if (ahead < waitersAhead) {
      timePerPosition = (timePerPosition + (now - positionChangedAt) / (waitersAhead - ahead)) / 2;
    }
    if (ahead != waitersAhead) {
      waitersAhead = ahead;
      positionChangedAt = now;
    }
    long gapPerPosition = Math.min(AttemptSchedule.MAX_WAKE_UP_GAP, timePerPosition / 2);
    return Math.max(AttemptSchedule.MIN_WAKE_UP_GAP, (ahead - 1) * gapPerPosition);
  }

  private static boolean isAlwaysFair(LockOptions options) {
    return options.fair() || options.permits() > 1;
  }
}
