// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import java.util.SplittableRandom;

/**
 * Decides how the attempts of a wait queue use the store's queue, which keeps FIFO order across
 * processes.
 *
 * <p>Readers, permit waiters and fair waiters always join it. A default lock starts with a plain
 * attempt, which ignores the queue, and uses the store's fair view only to prevent starvation:
 *
 * <ul>
 *   <li>A waiter joins the queue once it is refused, provided that the store notifies it. A waiter
 *       that polls would hold up those behind it, and one with several keys would reserve free
 *       keys.
 *   <li>A waiter that readers keep out joins in any case, because its entry blocks new readers.
 *   <li>A locker whose time slice is over respects the queue in its next attempt.
 * </ul>
 *
 * <p>Earlier waiters may have crashed or lack another key. If its position stalls, a default waiter
 * therefore makes a plain attempt.
 */
final class QueueingPolicy {

  /** How long a default waiter defers to each earlier waiter while the queue does not move. */
  private static final long MAX_STALL = MILLISECONDS.toNanos(250);

  /**
   * How one attempt uses the store's queue.
   *
   * @param promoted whether a default lock uses the fair view
   * @param joins whether a refusal creates or keeps an entry
   * @param waitingSince the time that determines the position of the entry
   * @param parked whether the store holds the attempt back until the next release
   */
  record Choice(boolean promoted, boolean joins, long waitingSince, boolean parked) {

    static final Choice PLAIN = new Choice(false, false, 0);
    static final Choice PARKED = new Choice(false, false, 0, true);

    Choice(boolean promoted, boolean joins, long waitingSince) {
      this(promoted, joins, waitingSince, false);
    }
  }

  private final FairView fairView;
  private final boolean singleKey;
  private final boolean singleAttempt;

  private boolean notified;
  private boolean blockedByReaders;
  private boolean rejected;
  private int waitersAhead = Integer.MAX_VALUE;
  private long queuedSince = Nanos.NEVER;

  /** From this time, one attempt is plain although it would otherwise be promoted. */
  private long bypassAt = Nanos.NEVER;

  QueueingPolicy(FairView fairView, int keys, boolean singleAttempt) {
    this.fairView = fairView;
    this.singleKey = keys == 1;
    this.singleAttempt = singleAttempt;
  }

  /** Returns whether the options ask for FIFO order across processes. */
  static boolean isOrdered(LockOptions options) {
    return options.fair() || options.permits() > 1;
  }

  boolean isNotified() {
    return notified;
  }

  /**
   * Returns whether a waiter needs an entry in the store's queue.
   *
   * @param heldLocally whether it is to get the keys from a holder in this locker
   * @param hasRival whether an older waiter takes the turns of this locker
   */
  boolean joins(LockOptions options, boolean heldLocally, boolean hasRival, long now) {
    if (singleAttempt || isOrdered(options)) {
      return !singleAttempt;
    }
    boolean takesTurns =
        singleKey && !hasRival && notified && fairView.notifies() && fairView.isUsable(now);
    return !heldLocally && !rejected && (blockedByReaders ? fairView.exists() : takesTurns);
  }

  /** On a default lock, the entry belongs to the locker, which goes to the back after each turn. */
  long waitingSince(LockOptions options, long startedAt) {
    return isOrdered(options) ? startedAt : queuedSince;
  }

  /**
   * Chooses for the attempt that is about to be sent.
   *
   * @param isOutOfTurn whether this locker has just had its turn, or is queued for the next
   */
  Choice choose(LockOptions options, long startedAt, boolean joins, boolean isOutOfTurn, long now) {
    if (isOrdered(options)) {
      return new Choice(false, joins, startedAt);
    }
    if (bypassAt <= now) {
      bypassAt = Nanos.NEVER;
      return Choice.PLAIN;
    }
    queuedSince = joins ? Math.min(queuedSince, now) : queuedSince;
    return joins || (isOutOfTurn && !rejected && fairView.isUsable(now))
        ? new Choice(true, joins, queuedSince)
        : Choice.PLAIN;
  }

  void onNotified(boolean initial) {
    notified = true;
    if (!initial) {
      // The first change that a locker is notified of still finds it outside the queue.
      bypassAt = fairView.notifies() || blockedByReaders ? bypassAt : Nanos.PAST;
      fairView.onChangeNotified();
    }
  }

  /** Gives up the position in the store's queue. */
  void reset() {
    queuedSince = Nanos.NEVER;
    waitersAhead = Integer.MAX_VALUE;
    bypassAt = Nanos.NEVER;
  }

  void onGranted(Choice choice) {
    reset();
    if (choice.promoted) {
      fairView.onAccepted();
    }
  }

  /**
   * Records a refusal, and returns the time by which to attempt again, or {@link Nanos#NEVER}. The
   * patience grows with the position: if all bypassed early, they could starve a distant waiter.
   *
   * @param hasRival whether an older waiter takes the turns of this locker, and so watches the
   *     queue
   */
  long onRefused(Choice choice, Grant.Busy busy, boolean hasRival, long now) {
    blockedByReaders |= busy.shared();
    if (choice.promoted) {
      fairView.onAccepted();
    }
    if (!choice.promoted || !choice.joins) {
      bypassAt = Nanos.NEVER;
      return choice.promoted && !hasRival ? now + RecentSlices.MAX_PAUSE : Nanos.NEVER;
    }
    int ahead = busy.ahead();
    if (ahead < waitersAhead || bypassAt == Nanos.NEVER) {
      // Without jitter, the attempt could hit the switch between two holders in every cycle.
      long jitter = new SplittableRandom(now).nextLong(MAX_STALL / 2);
      bypassAt = ahead == 0 ? Nanos.NEVER : now + ahead * MAX_STALL - jitter;
    }
    waitersAhead = ahead;
    return bypassAt;
  }

  /**
   * Handles an error reply, and returns whether to repeat the attempt as a plain one. That needs
   * fewer keys and permissions, and so may work.
   */
  boolean onRejected(Choice choice, boolean isTransient, long now) {
    if (choice.promoted && isTransient) {
      bypassAt = now;
    } else if (choice.promoted) {
      rejected = true;
      fairView.onRejected(now);
    }
    return choice.promoted;
  }
}
