// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MICROSECONDS;

/** The last known position of a place in the store's queue, and how fast it moves up. */
final class QueuePosition {

  /** The position of a place that has no entry in the store's queue. */
  static final int NOT_QUEUED = -1;

  private static final long INITIAL_TIME_PER_POSITION = MICROSECONDS.toNanos(250);

  private int waitersAhead = NOT_QUEUED;
  private long changedAt;
  private boolean hasMovedUp;
  private long timePerPosition = INITIAL_TIME_PER_POSITION;

  int waitersAhead() {
    return waitersAhead;
  }

  long changedAt() {
    return changedAt;
  }

  /** Returns the smoothed time that it takes to move up by one position. */
  long timePerPosition() {
    return timePerPosition;
  }

  boolean isMoveUp(int ahead) {
    return ahead != NOT_QUEUED && ahead < waitersAhead;
  }

  void update(int ahead, long now) {
    if (ahead == NOT_QUEUED) {
      return;
    }
    boolean movesUp = isMoveUp(ahead);
    // The pace shows between two moves: an initial position may be only a lower bound. The first
    // waiter has no gap to get wrong, and must know the pace to decide whether to spin.
    if (movesUp && (hasMovedUp || ahead == 0)) {
      long sample = (now - changedAt) / (waitersAhead - ahead);
      timePerPosition = (timePerPosition + sample) / 2;
    }
    if (ahead != waitersAhead) {
      waitersAhead = ahead;
      changedAt = now;
      hasMovedUp = movesUp;
    }
  }
}
