// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.runtime.TimerWheel;
import java.time.Duration;
import java.util.Iterator;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The waiters of one queue, oldest first. A waiter that joins again gets its old position. */
final class WaiterList implements Iterable<Waiter> {

  private static final int MAX_WAITERS_PER_TRANSITION = 64;

  private final TimerWheel timers;
  private final NavigableMap<Long, Waiter> byArrival = new TreeMap<>();

  /** The arrival up to which {@link #markWaiting} has visited the waiters. */
  private long markedUpTo;

  WaiterList(TimerWheel timers) {
    this.timers = timers;
  }

  @Nullable Waiter head() {
    return byArrival.isEmpty() ? null : byArrival.firstEntry().getValue();
  }

  int size() {
    return byArrival.size();
  }

  boolean contains(Waiter waiter) {
    return byArrival.get(waiter.arrival()) == waiter;
  }

  /** Adds a waiter, in place of any other of the same call. */
  void add(Waiter waiter) {
    byArrival.put(waiter.arrival(), waiter);
  }

  void remove(Waiter waiter) {
    byArrival.remove(waiter.arrival(), waiter);
  }

  /** Tells those that hoped to share the keys with the head that they have to wait. */
  void markWaiting() {
    if (size() > 1) {
      markWaiting(byArrival.lastKey());
    }
  }

  private void markWaiting(long lastArrival) {
    for (int i = 0; i < MAX_WAITERS_PER_TRANSITION; i++) {
      Map.Entry<Long, Waiter> next = byArrival.higherEntry(markedUpTo);
      if (next == null || next.getKey() > lastArrival) {
        return;
      }
      markedUpTo = next.getKey();
      next.getValue().startWaiting();
    }
    timers.after(Duration.ZERO, () -> markWaiting(lastArrival));
  }

  @Override
  public Iterator<Waiter> iterator() {
    return byArrival.values().iterator();
  }
}
