// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.lease.RefreshThrottle;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.PaceWindow;
import io.monolock.engine.runtime.TimerWheel;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Limits the attempts that the wait queues of a locker have in flight together. Without it, a burst
 * on many keys would pile up in the driver until commands time out, including the refreshes of held
 * locks, and the retries would add to the pile.
 *
 * <p>The limit is a sliding {@link PaceWindow} with cumulative acknowledgment: once an attempt has
 * an outcome, all earlier attempts stop counting too. One silent cluster node therefore does not
 * use up the window while other nodes respond. Refreshes count toward it, and close it while they
 * have to wait themselves, so a locker stops granting locks when the store cannot refresh more.
 */
final class AttemptThrottle {

  /** An attempt in flight. */
  record Sent(long number, long load, long at) {}

  private static final int MAX_WINDOW = 1_024;
  private static final int MAX_QUEUES_PER_TRANSITION = 64;

  private final TimerWheel timers;
  private final RefreshThrottle refreshes;
  private final PaceWindow window = new PaceWindow(MAX_WINDOW);
  private final Set<WaitQueue> deferred = new LinkedHashSet<>();

  private long sent;
  private long acknowledged;

  /** The time of the latest outcome, or of the attempt that ended an idle period. */
  private long silentSince;

  private long respondedAt = Nanos.PAST;
  private boolean storeUnreachable;
  private TimerWheel.@Nullable Timeout resumeTimer;
  private @Nullable WaitQueue resuming;

  AttemptThrottle(TimerWheel timers, RefreshThrottle refreshes) {
    this.timers = timers;
    this.refreshes = refreshes;
  }

  /**
   * Returns whether the queue may attempt now. Otherwise a timer advances it when there is room.
   */
  boolean admitOrDefer(WaitQueue queue) {
    boolean admitted = hasRoom() && (deferred.isEmpty() || queue == resuming);
    if (!admitted) {
      deferred.add(queue);
      scheduleResume();
    }
    return admitted;
  }

  boolean isDeferred(WaitQueue queue) {
    return deferred.contains(queue);
  }

  void remove(WaitQueue queue) {
    if (!deferred.isEmpty()) {
      deferred.remove(queue);
    }
  }

  /** Counts an attempt until one of the next three methods reports its outcome. */
  Sent onAttemptStarted() {
    long now = timers.now();
    silentSince = sent == acknowledged ? now : silentSince;
    sent++;
    return new Sent(sent, load(now), now);
  }

  /** May follow a failure, if the response is late. */
  void onResponse(Sent attempt) {
    respondedAt = timers.now();
    window.onResponse(attempt.load, attempt.at, respondedAt);
    acknowledge(attempt, true, respondedAt);
  }

  void onFailure(Sent attempt, boolean reachedStore) {
    long now = timers.now();
    window.onFailure(attempt.load, now - attempt.at);
    acknowledge(attempt, reachedStore, now);
  }

  void onWithdrawn(Sent attempt) {
    acknowledge(attempt, !storeUnreachable, timers.now());
  }

  private void acknowledge(Sent attempt, boolean reachedStore, long now) {
    acknowledged = Math.max(acknowledged, attempt.number);
    storeUnreachable = !reachedStore;
    silentSince = now;
    scheduleResume();
  }

  boolean isStoreRespondingSince(long time) {
    return !storeUnreachable && Math.max(respondedAt, refreshes.answeredAt()) >= time;
  }

  /** Returns whether the latest attempt got no response, which indicates an outage, not a burst. */
  boolean isStoreUnreachable() {
    return storeUnreachable;
  }

  private long load(long now) {
    return sent - acknowledged + refreshes.load(now);
  }

  private boolean hasRoom() {
    long now = timers.now();
    return !refreshes.isBehind()
        && load(now) < window.size(sent == acknowledged ? 0 : now - silentSince);
  }

  private boolean canResume() {
    return !deferred.isEmpty() && hasRoom();
  }

  void scheduleResume() {
    if (deferred.isEmpty() || sent - acknowledged >= MAX_WINDOW) {
      return;
    }
    long time = timers.now() + (hasRoom() ? 0 : window.patience());
    resumeTimer = timers.by(time, resumeTimer, this::resume);
  }

  private void resume() {

    for (int i = 0; i < MAX_QUEUES_PER_TRANSITION && canResume(); i++) {
      WaitQueue queue = deferred.iterator().next();
      deferred.remove(queue);
      resuming = queue;
      queue.advance();
      resuming = null;
    }
    scheduleResume();
  }
}
