// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.Nanos;

/**
 * Decides when a wait queue sends the next attempt for its head.
 *
 * <p>At most one attempt is in flight, not counting those that have timed out. Any event can bring
 * the next attempt forward, except while the queue yields to other processes. Each refusal doubles
 * the minimum gap before a wake-up causes another attempt, so that a lock that circulates among
 * other processes does not keep this process busy.
 */
final class AttemptSchedule {

  /** The polling interval of a queue that must not depend on its head's retry spec alone. */
  static final long POLL_INTERVAL = SECONDS.toNanos(1);

  static final long MIN_WAKE_UP_GAP = MICROSECONDS.toNanos(250);
  static final long MAX_WAKE_UP_GAP = MILLISECONDS.toNanos(5);
  private static final long MIN_RETRY_GAP = MILLISECONDS.toNanos(1);

  private boolean inFlight;
  private long dueAt = Nanos.NEVER;
  private long yieldingUntil = Nanos.PAST;
  private long refusedAt = Nanos.PAST;
  private long headLeftAt = Nanos.PAST;
  private long wakeUpGap;
  private boolean woken;
  private boolean subscriptionRepeat;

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
   * Returns whether the next attempt only repeats the previous one because the wake-up subscription
   * has become active. Such an attempt is not counted for the caller.
   */
  boolean isSubscriptionRepeat() {
    return subscriptionRepeat;
  }

  /** Makes an attempt due at the given time at the latest. */
  void attemptBy(long time) {
    attemptBy(time, false);
  }

  private void attemptBy(long time, boolean repeat) {
    long earliest = Math.max(time, yieldingUntil);
    if (earliest < dueAt) {
      dueAt = earliest;
      subscriptionRepeat = repeat;
    }
  }

  void postponeUntil(long time) {
    dueAt = Math.max(dueAt, time);
  }

  /** Makes the next attempt due at exactly this time, whatever happens before. */
  void yieldUntil(long time) {
    yieldingUntil = time;
    dueAt = time;
    subscriptionRepeat = false;
  }

  /** Waits for a local holder to hand off the keys, and attempts at this time otherwise. */
  void awaitHandOffUntil(long time) {
    yieldingUntil = Nanos.PAST;
    dueAt = time;
    wakeUpGap = 0;
    subscriptionRepeat = false;
  }

  void onRetryDue(long now) {
    attemptBy(afterRefusal(MIN_RETRY_GAP, now));
  }

  /** Attempts at once for the new head, unless many waiters are leaving in quick succession. */
  void onHeadLeft(long now) {
    attemptBy(now >= headLeftAt + MIN_RETRY_GAP ? now : afterRefusal(MIN_RETRY_GAP, now));
    headLeftAt = now;
  }

  /**
   * Handles a hint that the keys may be free. A hint during an attempt takes effect after it.
   *
   * @param initial whether this is the signal that the wake-up subscription has become active
   */
  void onWakeUp(long now, boolean initial) {
    woken = true;
    if (inFlight) {
      subscriptionRepeat = initial;
    } else {
      attemptBy(afterRefusal(wakeUpGap, now), initial);
    }
  }

  void onAttemptStarted() {
    inFlight = true;
    dueAt = Nanos.NEVER;
    woken = false;
    subscriptionRepeat = false;
  }

  /**
   * Handles an attempt that was refused or failed.
   *
   * @param maxDelay the delay until the next attempt if nothing else happens
   * @param queueGap the gap that suits the position in the store's queue, or 0 if there is none
   */
  void onRefused(long now, long maxDelay, long queueGap) {
    inFlight = false;
    refusedAt = now;
    long doubled = Math.max(MIN_WAKE_UP_GAP, Math.min(2 * wakeUpGap, MAX_WAKE_UP_GAP));
    wakeUpGap = queueGap == 0 ? doubled : queueGap;
    attemptBy(Nanos.sum(now, woken ? wakeUpGap : maxDelay), woken && subscriptionRepeat);
  }

  void onGranted() {
    clear();
    wakeUpGap = 0;
    refusedAt = Nanos.PAST;
  }

  /** Forgets the attempt in flight and the next due time. */
  void clear() {
    inFlight = false;
    dueAt = Nanos.NEVER;
    yieldingUntil = Nanos.PAST;
    woken = false;
  }

  private long afterRefusal(long gap, long now) {
    return refusedAt == Nanos.PAST ? now : refusedAt + gap;
  }
}
