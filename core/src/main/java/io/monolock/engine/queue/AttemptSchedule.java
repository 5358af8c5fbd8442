// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.Nanos;

/**
 * Decides when a place sends its next attempt.
 *
 * <p>At most one attempt is in flight, not counting those that have timed out. Any event can bring
 * the next attempt forward, except while the queue yields to other processes.
 *
 * <p>A wake-up is never dropped, but it waits for the {@link WakeUpBackoff}, and for the head start
 * that {@link Parking} gives.
 */
final class AttemptSchedule {

  /** The polling interval of a queue that must not depend on its head's retry spec alone. */
  static final long POLL_INTERVAL = SECONDS.toNanos(1);

  private static final long MIN_RETRY_GAP = MILLISECONDS.toNanos(1);

  private final QueuePosition position = new QueuePosition();
  private final WakeUpBackoff backoff = new WakeUpBackoff(position);
  private final Parking parking = new Parking(position);

  private boolean inFlight;
  private boolean woken;
  private boolean uncounted;
  private long dueAt = Nanos.NEVER;
  private long yieldingUntil = Nanos.PAST;
  private long headLeftAt = Nanos.PAST;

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
    headLeftAt = backoff.refusedAt() == Nanos.PAST ? Nanos.PAST : now;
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
    long time = afterRefusal(backoff.gap(), now);
    return reliesOnParking(now) ? Math.max(time, now + parking.headStart()) : time;
  }

  private boolean reliesOnParking(long now) {
    return parking.isParked() || shouldPark(now);
  }

  void allowParking(boolean allowed) {
    parking.allow(allowed);
  }

  boolean shouldPark(long now) {
    return parking.isDue(now) && now >= yieldingUntil;
  }

  void onParked() {
    parking.onParked();
  }

  /** Without another parked attempt, whatever has waited for this one takes effect. */
  void onUnparked(long now, boolean mayParkAgain) {
    parking.onUnparked(mayParkAgain);
    if (!inFlight && !shouldPark(now) && (woken || backoff.isSpinning())) {
      attemptBy(afterWakeUp(now), uncounted);
    }
  }

  void stopParking() {
    parking.onUnparked(false);
  }

  void onAttemptStarted() {
    inFlight = true;
    dueAt = Nanos.NEVER;
    backoff.onAttemptStarted(woken);
    woken = false;
    uncounted = false;
  }

  /**
   * Handles an attempt that was refused or failed.
   *
   * @param maxDelay the delay until the next attempt if nothing else happens
   * @param ahead the number of earlier waiters in the store's queue, or {@link
   *     QueuePosition#NOT_QUEUED}
   */
  void onRefused(long now, long maxDelay, int ahead) {
    inFlight = false;
    boolean movedUp = isMoveUp(ahead);
    position.update(ahead, now);
    backoff.onRefused(now, ahead, movedUp);
    if (backoff.isSpinning() && !reliesOnParking(now)) {
      attemptBy(now);
    }
    attemptBy(
        Math.min(Nanos.sum(now, maxDelay), woken ? afterWakeUp(now) : Nanos.NEVER),
        woken && uncounted);
  }

  boolean isMoveUp(int ahead) {
    return position.isMoveUp(ahead);
  }

  /** Forgets the attempt in flight, and makes the next one due. */
  void restart(long now, boolean counted) {
    inFlight = false;
    yieldingUntil = Nanos.PAST;
    attemptBy(now, !counted);
  }

  private long afterRefusal(long gap, long now) {
    return backoff.refusedAt() == Nanos.PAST ? now : backoff.refusedAt() + gap;
  }
}
