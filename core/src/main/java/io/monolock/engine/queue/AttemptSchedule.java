// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.Nanos;

/**
 * Decides when a place sends its next attempt.
 *
 * <p>At most one attempt is in flight, not counting those that have timed out. Any event can bring
 * the next attempt forward, except while the queue yields to other processes.
 *
 * <p>A wake-up is never dropped, but it causes an attempt only after a minimum gap since the last
 * refusal. The gap follows the position in the store's queue, and doubles with each refusal that
 * shows no progress, so that a lock that circulates among other processes does not keep this one
 * busy. It is a few milliseconds, and up to 100 ms far back in the queue or after many useless
 * wake-ups in a row.
 *
 * <p>A waiter that is next keeps an attempt parked in the store for a short time after it has moved
 * up. That attempt usually makes a wake-up unnecessary, and so gets a head start.
 */
final class AttemptSchedule {

  /** The polling interval of a queue that must not depend on its head's retry spec alone. */
  static final long POLL_INTERVAL = SECONDS.toNanos(1);

  private static final long MIN_WAKE_UP_GAP = MICROSECONDS.toNanos(250);
  private static final long MAX_WAKE_UP_GAP = MILLISECONDS.toNanos(5);

  /** The position of a place that has no entry in the store's queue. */
  static final int NOT_QUEUED = -1;

  /** Enough for a waiter that loses the race for a key to this many other processes in a row. */
  private static final int MAX_FUTILE_WAKE_UPS = 64;

  /** Time, not the number of retries, shows that the useless wake-ups have stopped. */
  private static final long QUIET_TIME_PER_WAKE_UP = MILLISECONDS.toNanos(16);

  /** Covers holds of up to four round trips; for longer ones, a notification costs little more. */
  private static final int SPINS = 3;

  private static final long MAX_FUTILE_GAP = MILLISECONDS.toNanos(64);
  private static final long MAX_GAP_PER_POSITION = MILLISECONDS.toNanos(20);
  private static final long MAX_POSITION_GAP = MILLISECONDS.toNanos(100);
  private static final long MIN_RETRY_GAP = MILLISECONDS.toNanos(1);

  /** A handoff after a longer hold gains too little from a parked attempt. */
  private static final long PARKING_TIME = MILLISECONDS.toNanos(100);

  /** How long a wake-up waits for the grant of a parked attempt, which the same release causes. */
  private static final long PARKED_HEAD_START = MICROSECONDS.toNanos(500);

  /** Each earlier permit waiter needs a release first. */
  private static final long HEAD_START_PER_POSITION = MAX_WAKE_UP_GAP / 2;

  private boolean inFlight;
  private boolean mayPark;
  private boolean parked;
  private long dueAt = Nanos.NEVER;
  private long yieldingUntil = Nanos.PAST;
  private long refusedAt = Nanos.PAST;
  private long headLeftAt = Nanos.PAST;
  private long wakeUpGap;
  private boolean woken;
  private boolean attemptWasWoken;
  private int futileWakeUps;
  private int spinsLeft;
  private int waitersAhead = NOT_QUEUED;
  private long positionChangedAt;
  private boolean hasMovedUp;

  /** The smoothed time that it takes to move up by one position in the store's queue. */
  private long timePerPosition = MIN_WAKE_UP_GAP;

  private boolean uncounted;

  boolean isInFlight() {
    return inFlight;
  }

  /** Returns when the next attempt is due, or {@link Nanos#NEVER}. */
  long nextAttemptAt() {
    return inFlight ? Nanos.NEVER : dueAt;
  }

  boolean isDue(long now) {
    return nextAttemptAt() <= now;
  }

  /**
   * Returns whether the next attempt only repeats the previous one, for example because the wake-up
   * subscription has become active. Such an attempt is not counted for the caller.
   */
  boolean isUncounted() {
    return uncounted;
  }

  /** Makes an attempt due at the given time at the latest. */
  void attemptBy(long time) {
    attemptBy(time, false);
  }

  private void attemptBy(long time, boolean repeat) {
    long earliest = Math.max(time, yieldingUntil);
    if (earliest < dueAt) {
      dueAt = earliest;
      uncounted = repeat;
    }
  }

  void postponeUntil(long time) {
    dueAt = Math.max(dueAt, time);
  }

  /** Makes the next attempt due at exactly this time, whatever happens before. */
  void yieldUntil(long time) {
    yieldingUntil = time;
    dueAt = time;
    uncounted = false;
  }

  void onRetryDue(long now) {
    attemptBy(afterRefusal(MIN_RETRY_GAP, now));
  }

  /** Attempts at once for the new head, unless many waiters are leaving in quick succession. */
  void onNewHead(long now) {
    attemptBy(now >= headLeftAt + MIN_RETRY_GAP ? now : afterRefusal(MIN_RETRY_GAP, now));
    headLeftAt = refusedAt == Nanos.PAST ? Nanos.PAST : now;
  }

  /**
   * Handles a hint that the keys may be free. A hint during an attempt takes effect after it.
   *
   * @param initial whether this is the signal that the wake-up subscription has become active
   */
  void onWakeUp(long now, boolean initial) {
    woken = true;
    if (inFlight) {
      uncounted = initial;
    } else {
      attemptBy(afterWakeUp(now), initial);
    }
  }

  private long afterWakeUp(long now) {
    long time = afterRefusal(wakeUpGap, now);
    long headStart = PARKED_HEAD_START + waitersAhead * HEAD_START_PER_POSITION;
    return parked || shouldPark(now) ? Math.max(time, now + headStart) : time;
  }

  void allowParking(boolean allowed) {
    mayPark = allowed;
  }

  boolean shouldPark(long now) {
    return mayPark && !parked && now - positionChangedAt < PARKING_TIME && now >= yieldingUntil;
  }

  void onParked() {
    parked = true;
  }

  /** Without another parked attempt, whatever has waited for this one takes effect. */
  void onUnparked(long now, boolean mayParkAgain) {
    parked = false;
    mayPark = mayParkAgain;
    if (!inFlight && !shouldPark(now) && (woken || spinsLeft > 0)) {
      attemptBy(afterWakeUp(now), uncounted);
    }
  }

  void stopParking() {
    parked = false;
    mayPark = false;
  }

  void onAttemptStarted() {
    inFlight = true;
    dueAt = Nanos.NEVER;
    attemptWasWoken = woken || spinsLeft > 0;
    woken = false;
    uncounted = false;
  }

  /**
   * Handles an attempt that was refused or failed.
   *
   * @param maxDelay the delay until the next attempt if nothing else happens
   * @param ahead the number of earlier waiters in the store's queue, or {@link #NOT_QUEUED}
   */
  void onRefused(long now, long maxDelay, int ahead) {
    inFlight = false;
    boolean movedUp = isMoveUp(ahead);
    futileWakeUps = movedUp ? 0 : countFutileWakeUps(now);
    refusedAt = now;
    long limit = futileWakeUps > MAX_FUTILE_WAKE_UPS ? MAX_FUTILE_GAP : MAX_WAKE_UP_GAP;
    long doubled = movedUp ? 0 : Math.min(2 * wakeUpGap, limit);
    wakeUpGap = Math.max(doubled, ahead == NOT_QUEUED ? MIN_WAKE_UP_GAP : gapAt(ahead, now));
    spinsLeft = ahead == 0 ? nextSpins(movedUp) : 0;
    if (spinsLeft > 0) {
      wakeUpGap = 0;
      if (!parked && !shouldPark(now)) {
        attemptBy(now);
      }
    }
    attemptBy(
        Math.min(Nanos.sum(now, maxDelay), woken ? afterWakeUp(now) : Nanos.NEVER),
        woken && uncounted);
  }

  boolean isMoveUp(int ahead) {
    return ahead != NOT_QUEUED && ahead < waitersAhead;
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
      return timePerPosition < MAX_WAKE_UP_GAP ? SPINS : 0;
    }
    return Math.max(0, spinsLeft - 1);
  }

  /** Records a position, and returns half the expected time until the waiter is next. */
  private long gapAt(int ahead, long now) {
    boolean movesUp = isMoveUp(ahead);
    // The pace shows between two moves: an initial position may be only a lower bound. The first
    // waiter has no gap to get wrong, and must know the pace to decide whether to spin.
    if (movesUp && (hasMovedUp || ahead == 0)) {
      long sample = (now - positionChangedAt) / (waitersAhead - ahead);
      timePerPosition = (timePerPosition + sample) / 2;
    }
    if (ahead != waitersAhead) {
      waitersAhead = ahead;
      positionChangedAt = now;
      hasMovedUp = movesUp;
    }
    long gap = (ahead - 1) * Math.min(MAX_GAP_PER_POSITION, timePerPosition / 2);
    return Math.max(MIN_WAKE_UP_GAP, Math.min(gap, MAX_POSITION_GAP));
  }

  /** Forgets the attempt in flight, and makes the next one due. */
  void restart(long now, boolean counted) {
    inFlight = false;
    yieldingUntil = Nanos.PAST;
    attemptBy(now, !counted);
  }

  private long afterRefusal(long gap, long now) {
    return refusedAt == Nanos.PAST ? now : refusedAt + gap;
  }
}
