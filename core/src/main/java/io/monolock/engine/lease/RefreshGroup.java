// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.TimerWheel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Holds that are refreshed together: one {@code Flux.interval} starts a {@link RefreshRound} for
 * all of them in each period. The group ends when its last member leaves.
 *
 * <p>Most locks end before their first refresh. The first tick therefore comes from the timer
 * wheel, which cancels more cheaply than a scheduler does.
 *
 * <p>A group whose tick is off schedule, as for a retry, after a pause or behind the {@link
 * RefreshThrottle}, refreshes its members once and dissolves. They then join regular groups, which
 * spreads them out again.
 */
final class RefreshGroup {

  /** What the members of a group have in common: the view of the store, and the schedule. */
  record Key(int permits, boolean fair, int weight, boolean hasSeveralParts, long ttl, long dueAt) {

    static Key of(Hold hold, long dueAt) {
      LockOptions options = hold.options();
      return new Key(
          options.permits(),
          options.fair(),
          options.weight(),
          hold.parts().size() > 1,
          options.initialTtl().toNanos(),
          dueAt);
    }

    Key dueAt(long time) {
      return new Key(permits, fair, weight, hasSeveralParts, ttl, time);
    }
  }

  /** Bounds the time for which a tick keeps the engine lock. */
  private static final int MAX_MEMBERS = 128;

  private final EngineContext engine;
  private final RefreshThrottle throttle;
  private final Map<Key, RefreshGroup> openGroups;
  private final LockOptions options;
  private final List<Renewal> members = new ArrayList<>(1);
  private final TimerWheel.Timeout firstTick;

  private Key key;
  private boolean hasInterval;

  /** Creates an empty group, given the options of any future member. */
  RefreshGroup(
      EngineContext engine,
      RefreshThrottle throttle,
      Map<Key, RefreshGroup> openGroups,
      Key key,
      LockOptions options) {
    this.engine = engine;
    this.throttle = throttle;
    this.openGroups = openGroups;
    this.key = key;
    this.options = options;
    this.firstTick = engine.timers().at(key.dueAt(), this::tick);
  }

  boolean isFull() {
    return members.size() == MAX_MEMBERS;
  }

  boolean isDue() {
    return key.dueAt() <= engine.now();
  }

  /** Returns the time by which the next tick has come, unless it is off schedule. */
  long latestTick() {
    return key.dueAt() + RefreshPolicy.tolerance(key.ttl());
  }

  void add(Renewal member) {
    members.add(member);
  }

  void remove(Renewal member) {
    members.remove(member);
    if (members.isEmpty()) {
      openGroups.remove(key, this);
      engine.timers().cancel(firstTick);
    }
  }

  private void tick() {
    List<Renewal> due = List.copyOf(members);
    boolean isAdmitted = throttle.admitsNow();
    if (isAdmitted
        && RefreshPolicy.isSlotStart(key.dueAt(), key.ttl())
        && engine.now() <= latestTick()) {
      scheduleNextTick();
    } else {
      due.forEach(Renewal::leaveGroup);
    }
    if (isAdmitted) {
      refresh(due);
    } else {
      long left = due.stream().mapToLong(Renewal::remainingNanos).min().orElse(0);
      throttle.defer(engine.now() + left - RefreshPolicy.period(key.ttl()), () -> refresh(due));
    }
  }

  private void refresh(List<Renewal> due) {
    RefreshRound round =
        new RefreshRound(engine, throttle, options, key.hasSeveralParts(), due.size());
    for (Renewal member : due) {
      member.refreshIn(round);
    }
    round.start();
  }

  private void scheduleNextTick() {
    long period = RefreshPolicy.period(key.ttl());
    openGroups.remove(key, this);
    key = key.dueAt(key.dueAt() + period);
    if (!isFull()) {
      openGroups.put(key, this);
    }
    if (!hasInterval) {
      hasInterval = true;
      engine.timers().every(period, key.dueAt(), this::tick, () -> !members.isEmpty());
    }
  }
}
