// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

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
 * <p>Refreshes count toward the {@link PaceWindow}, and close it while they have to wait
 * themselves, so a locker stops granting locks when the store cannot refresh more. If they crowd it
 * without ever having to wait, the cause is latency and not load, and the room for attempts doubles
 * in steps.
 */
final class AttemptThrottle {

  /** An attempt in flight. */
  record Sent(long number, long load, long at) {}

  private static final int MAX_WINDOW = 1_024;
  private static final long PRECEDENCE_STEP = MILLISECONDS.toNanos(500);
  private static final int MAX_QUEUES_PER_TRANSITION = 64;

  private final TimerWheel timers;
  private final RefreshThrottle refreshes;
  private final PaceWindow window = new PaceWindow(MAX_WINDOW);
  private final Set<WaitQueue> deferred = new LinkedHashSet<>();

  /** The time of the latest outcome, or of the attempt that ended an idle period. */
  private long silentSince;

  /** Since when refreshes have filled half of the window without having to wait themselves. */
  private long crowdedSince;

  private long respondedAt = Nanos.PAST;
  private boolean storeUnreachable;
  private TimerWheel.@Nullable Timeout resumeTimer;
  private @Nullable WaitQueue resuming;

  AttemptThrottle(TimerWheel timers, RefreshThrottle refreshes) {
    this.timers = timers;
    this.refreshes = refreshes;
    this.crowdedSince = timers.now();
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
    silentSince = window.inFlight() == 0 ? now : silentSince;
    window.onSent(1);
    return new Sent(window.sent(), window.inFlight(), now);
  }

  /** May follow a failure, if the response is late. */
  void onResponse(Sent attempt) {
    respondedAt = timers.now();
    if (window.acknowledge(attempt.number)) {
      window.onResponse(attempt.load, attempt.at, respondedAt, attempt.load <= PaceWindow.MIN);
    }
    onOutcome(true, respondedAt);
  }

  void onFailure(Sent attempt, boolean reachedStore) {
    long now = timers.now();
    if (window.acknowledge(attempt.number)) {
      window.onFailure(attempt.load, now - attempt.at);
    }
    onOutcome(reachedStore, now);
  }

  void onWithdrawn(Sent attempt) {
    window.acknowledge(attempt.number);
    onOutcome(!storeUnreachable, timers.now());
  }

  private void onOutcome(boolean reachedStore, long now) {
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

  private boolean hasRoom() {
    long now = timers.now();
    long refreshLoad = observeRefreshes(now);
    int size = window.size(now - silentSince);
    long steps = Math.min((now - crowdedSince) / PRECEDENCE_STEP, Integer.SIZE);
    long room = Math.max(size - refreshLoad, Math.min(size, 1L << steps));
    return !refreshes.isBehind() && window.inFlight() < room;
  }

  private long observeRefreshes(long now) {
    long load = refreshes.load(now);
    if (load < window.size(0) / 2 || refreshes.isBehind()) {
      crowdedSince = now;
    }
    return load;
  }

  void onRefreshAnswered() {
    long unused = observeRefreshes(refreshes.answeredAt());
    scheduleResume();
  }

  private boolean canResume() {
    return !deferred.isEmpty() && hasRoom();
  }

  private void scheduleResume() {
    if (deferred.isEmpty() || window.inFlight() >= MAX_WINDOW) {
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
