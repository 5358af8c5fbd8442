// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.PaceWindow;
import io.monolock.engine.runtime.TimerWheel;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Paces refreshes while the store responds but falls behind. A refresh is due after a third of the
 * TTL, so it can wait here for a while. In the store it would time out and be sent again.
 *
 * <p>Silence delays nothing, because the refreshes in flight may be for a silent cluster node.
 */
public final class RefreshThrottle {

  /**
   * The refreshes of one round: how many were sent before them, and how many of those were in
   * flight.
   *
   * @param hadLeastLoad whether waiting could not have lowered its load, because the window was at
   *     its minimum or its time had run out
   */
  record Sent(long before, long ahead, long at, boolean hadLeastLoad) {}

  private record Deferred(long latest, Runnable round) {}

  /** Allows for a batch, whose responses come together. */
  private static final long MAX_RESPONSE_GAP = MILLISECONDS.toNanos(250);

  private final TimerWheel timers;
  private final LeaseListener listener;
  private final PaceWindow window = new PaceWindow(Integer.MAX_VALUE);
  private final Queue<Deferred> deferred =
      new PriorityQueue<>(Comparator.comparingLong(Deferred::latest));

  private long answeredAt = Nanos.PAST;

  private TimerWheel.@Nullable Timeout resumeTimer;

  RefreshThrottle(TimerWheel timers, LeaseListener listener) {
    this.timers = timers;
    this.listener = listener;
  }

  /** Returns the number of refreshes that the store is working off. */
  public long load(long now) {
    return now < silentFrom() ? window.inFlight() : 0;
  }

  /** Returns whether refreshes are waiting to be sent. */
  public boolean isBehind() {
    return !deferred.isEmpty();
  }

  /** Returns when the store last answered a refresh. */
  public long answeredAt() {
    return answeredAt;
  }

  boolean admitsNow() {
    return !isBehind() && hasRoom(timers.now());
  }

  /** Starts a round when there is room, or else at the given time. */
  void defer(long latest, Runnable round) {
    deferred.add(new Deferred(latest, round));
    scheduleResume(timers.now());
  }

  Sent onSent(int refreshes) {
    long now = timers.now();
    Sent round =
        new Sent(
            window.sent(),
            window.inFlight(),
            now,
            window.size(0) == PaceWindow.MIN || !hasRoom(now));
    window.onSent(refreshes);
    return round;
  }

  void onResponse(Sent round, int index) {
    answeredAt = timers.now();
    if (window.acknowledge(round.before + index + 1)) {
      // The store may have batched the first refresh of a round with many later ones.
      boolean wasAlone = window.sent() - round.before + round.ahead <= PaceWindow.MIN;
      window.onResponse(
          round.ahead + index + 1, round.at, answeredAt, wasAlone || round.hadLeastLoad);
    }
    scheduleResume(answeredAt);
    listener.onRefreshAnswered();
  }

  private long silentFrom() {
    return answeredAt + window.patience() + MAX_RESPONSE_GAP;
  }

  private boolean hasRoom(long now) {
    return load(now) < window.size(0);
  }

  private void scheduleResume(long now) {
    if (isBehind()) {
      long time = hasRoom(now) ? now : Math.min(deferred.element().latest, silentFrom());
      resumeTimer = timers.by(time, resumeTimer, this::resume);
    }
  }

  /** Starts one round, which bounds the time for which it keeps the engine lock. */
  private void resume() {
    long now = timers.now();
    if (hasRoom(now) || deferred.element().latest <= now) {
      deferred.remove().round.run();
    }
    scheduleResume(now);
  }
}
