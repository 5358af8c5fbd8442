// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

/**
 * Decides whether a place parks an attempt.
 *
 * <p>A waiter that is next keeps an attempt parked in the store for a short time after it has moved
 * up. That attempt usually makes a wake-up unnecessary, and so gets a head start.
 */
final class Parking {

  /** A handoff after a longer hold gains too little from a parked attempt. */
  private static final long PARKING_TIME = MILLISECONDS.toNanos(100);

  /** How long a wake-up waits for the grant of a parked attempt, which the same release causes. */
  private static final long PARKED_HEAD_START = MICROSECONDS.toNanos(500);

  /** Each earlier permit waiter needs a release first. */
  private static final long HEAD_START_PER_POSITION = WakeUpBackoff.MAX_GAP / 2;

  private final QueuePosition position;
  private boolean allowed;
  private boolean parked;

  Parking(QueuePosition position) {
    this.position = position;
  }

  void allow(boolean allowed) {
    this.allowed = allowed;
  }

  boolean isParked() {
    return parked;
  }

  boolean isDue(long now) {
    return allowed && !parked && now - position.changedAt() < PARKING_TIME;
  }

  long headStart() {
    return PARKED_HEAD_START + position.waitersAhead() * HEAD_START_PER_POSITION;
  }

  void onParked() {
    parked = true;
  }

  void onUnparked(boolean mayParkAgain) {
    parked = false;
    allowed = mayParkAgain;
  }
}
