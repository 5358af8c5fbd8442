// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/** The waiters that have left an entry in the store's queue to the next caller of their locker. */
final class Departures {

  /** The next caller moves the entry to its own position after this time, in nanoseconds. */
  static final long UNTIL_ENTRY_MOVES = 10_000_000;

  private final Checker checker;
  private final NavigableMap<Long, List<Call>> byTime = new TreeMap<>();

  Departures(Checker checker) {
    this.checker = checker;
  }

  void add(Call call) {
    byTime.computeIfAbsent(checker.world.now(), any -> new ArrayList<>()).add(call);
  }

  boolean hasAnySince(long time) {
    return byTime.higherKey(time) != null;
  }

  /**
   * Returns whether the handle may come from the queue entry of a waiter that had subscribed by the
   * given time. An entry cannot move while an earlier attempt is in flight.
   */
  boolean inheritsFromOlder(Handle handle, long latestRequestTime) {
    long hops = 4 * checker.settings.maxSchedulingDelay();
    long roundTrip = 2 * handle.instance().normalLatency() + hops;
    long sentAt = attemptedAt(handle, roundTrip) - Math.max(roundTrip, UNTIL_ENTRY_MOVES);
    return byTime.subMap(sentAt, true, handle.deliveredAt + hops, true).values().stream()
        .flatMap(List::stream)
        .anyMatch(
            call ->
                call.requestedAt <= latestRequestTime
                    && call.instance.equals(handle.instance())
                    && sharesQueue(call, handle));
  }

  /** Returns the earliest time at which the attempt that took the handle's keys was sent. */
  private long attemptedAt(Handle handle, long roundTrip) {
    long lastSentAt = handle.deliveredAt - roundTrip;
    if (!checker.settings.capabilities().isReplicated()) {
      return lastSentAt;
    }
    // With replicas, an attempt takes the keys and then waits for its confirmation.
    // The keys stay taken while an unconfirmed grant is retried, which delays only the delivery.
    boolean isFirstHolder = handle.history.handles.indexOf(handle) == 0;
    long takenAt = isFirstHolder ? Math.min(lastSentAt, handle.takenAt) : lastSentAt;
    return takenAt - 2 * roundTrip;
  }

  /** A lock across slots waits in the queue of each of its keys, like a lock on that key alone. */
  private boolean sharesQueue(Call call, Handle handle) {
    return checker.settings.capabilities().partitions()
        ? !Collections.disjoint(call.keys.asSet(), handle.keys.asSet())
        : call.keys.equals(handle.keys);
  }
}
