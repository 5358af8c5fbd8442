// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.engine.runtime.Nanos;

/**
 * The minimum gap between a refusal and the attempt that a wake-up causes.
 *
 * <p>The gap follows the position in the store's queue, and doubles with each refusal that shows no
 * progress, so that a lock that circulates among other processes does not keep this one busy. It is
 * a few milliseconds, and up to 100 ms far back in the queue or after many useless wake-ups in a
 * row.
 */
final class WakeUpBackoff {

  static final long MAX_GAP = MILLISECONDS.toNanos(5);
  private static final long MIN_GAP = MICROSECONDS.toNanos(250);

  /** Enough for a waiter that loses the race for a key to this many other processes in a row. */
  private static final int MAX_FUTILE_WAKE_UPS = 64;

  /** Time, not the number of retries, shows that the useless wake-ups have stopped. */
  private static final long QUIET_TIME_PER_WAKE_UP = MILLISECONDS.toNanos(16);

  /** Covers holds of up to four round trips; for longer ones, a notification costs little more. */
  private static final int SPINS = 3;

  private static final long MAX_FUTILE_GAP = MILLISECONDS.toNanos(64);
  private static final long MAX_GAP_PER_POSITION = MILLISECONDS.toNanos(20);
  private static final long MAX_POSITION_GAP = MILLISECONDS.toNanos(100);

  private final QueuePosition position;
  private long refusedAt = Nanos.PAST;
  private long gap;
  private boolean attemptWasWoken;
  private int futileWakeUps;
  private int spinsLeft;

  WakeUpBackoff(QueuePosition position) {
    this.position = position;
  }

  /** Returns the time of the last refusal, or {@link Nanos#PAST}. */
  long refusedAt() {
    return refusedAt;
  }

  long gap() {
    return gap;
  }

  boolean isSpinning() {
    return spinsLeft > 0;
  }

  void onAttemptStarted(boolean woken) {
    attemptWasWoken = woken || isSpinning();
  }

  /** Called after the position was updated. */
  void onRefused(long now, int ahead, boolean movedUp) {
    futileWakeUps = movedUp ? 0 : countFutileWakeUps(now);
    refusedAt = now;
    spinsLeft = ahead == 0 ? nextSpins(movedUp) : 0;
    long limit = futileWakeUps > MAX_FUTILE_WAKE_UPS ? MAX_FUTILE_GAP : MAX_GAP;
    long doubled = movedUp ? 0 : Math.min(2 * gap, limit);
    long least = ahead == QueuePosition.NOT_QUEUED ? MIN_GAP : gapAt(ahead);
    gap = isSpinning() ? 0 : Math.max(doubled, least);
  }

  private int countFutileWakeUps(long now) {
    if (attemptWasWoken) {
      return Math.min(futileWakeUps + 1, 2 * MAX_FUTILE_WAKE_UPS);
    }
    long forgotten = refusedAt == Nanos.PAST ? 0 : (now - refusedAt) / QUIET_TIME_PER_WAKE_UP;
    return (int) Math.max(0, futileWakeUps - forgotten);
  }

  /**
   * Returns how many attempts the first waiter sends back to back. One that is already in flight
   * when the holder releases arrives before any attempt that a notification causes. That shortens
   * the switch in a fast queue.
   */
  private int nextSpins(boolean movedUp) {
    if (movedUp) {
      return position.timePerPosition() < MAX_GAP ? SPINS : 0;
    }
    return Math.max(0, spinsLeft - 1);
  }

  /** Returns half the expected time until the waiter is next. */
  private long gapAt(int ahead) {
    long half = (ahead - 1) * Math.min(MAX_GAP_PER_POSITION, position.timePerPosition() / 2);
    return Math.max(MIN_GAP, Math.min(half, MAX_POSITION_GAP));
  }
}
