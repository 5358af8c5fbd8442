// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.runtime.TimerWheel;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Limits the attempts that the wait queues of a locker have in flight together. Without it, a burst
 * on many keys would pile up in the driver until commands time out, including the refreshes of held
 * locks, and the retries would add to the pile.
 *
 * <p>The limit is a sliding window with cumulative acknowledgment: once an attempt has an outcome,
 * all earlier attempts stop counting too. One silent cluster node therefore does not use up the
 * window while other nodes respond.
 */
final class AttemptThrottle {

  private static final int WINDOW = 1_024;
  private static final int MAX_QUEUES_PER_TRANSITION = 64;

  private final TimerWheel timers;
  private final Set<WaitQueue> parked = new LinkedHashSet<>();

  private long sent;
  private long acknowledged;
  private boolean resumeScheduled;

  AttemptThrottle(TimerWheel timers) {
    this.timers = timers;
  }

  /** Returns whether the queue may attempt now. Otherwise it is resumed when there is room. */
  boolean admitOrPark(WaitQueue queue) {
    if (!hasRoom()) {
      parked.add(queue);
    }
    return hasRoom();
  }

  boolean isParked(WaitQueue queue) {
    return parked.contains(queue);
  }

  void remove(WaitQueue queue) {
    if (!parked.isEmpty()) {
      parked.remove(queue);
    }
  }

  /** Counts an attempt, and returns the idempotent action that acknowledges it. */
  Runnable onAttemptStarted() {
    long number = ++sent;
    return () -> {
      acknowledged = Math.max(acknowledged, number);
      scheduleResume();
    };
  }

  private boolean hasRoom() {
    return sent - acknowledged < WINDOW;
  }

  private boolean canResume() {
    return hasRoom() && !parked.isEmpty();
  }

  private void scheduleResume() {
    if (!resumeScheduled && canResume()) {
      resumeScheduled = true;
      timers.after(Duration.ZERO, this::resume);
    }
  }

  private void resume() {
    resumeScheduled = false;
    for (int i = 0; i < MAX_QUEUES_PER_TRANSITION && canResume(); i++) {
      WaitQueue queue = parked.iterator().next();
      parked.remove(queue);
      queue.sendDueAttempts();
    }
    scheduleResume();
  }
}
