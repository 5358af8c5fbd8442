// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockOptions;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Once a caller with a FIFO guarantee is first in its locker, it is not served after a later caller
 * of another process. Arrivals within the latency of a command count as simultaneous.
 */
final class CrossProcessFifoOrder extends Invariant {

  private static final long SLACK = 1_000_000;

  /** After releasing an unusable grant, a wait queue makes its next attempt within this time. */
  private static final long LONGEST_PAUSE = 1_000_000_000;

  /** Identifies the wait queue of one process for a set of keys. */
  private record QueueId(SimulatedProcess process, LockKeys keys) {}

  /** A waiting call, and the time from which it must have an entry in the server's queue. */
  private static final class Waiter {
    final Call call;
    long since;

    Waiter(Call call) {
      this.call = call;
      this.since = call.requestedAt;
    }
  }

  private final List<Waiter> waiting = new ArrayList<>();
  private final Map<QueueId, Long> grantDiscardedAt = new HashMap<>();
  private final Map<QueueId, Long> permitRefusedAt = new HashMap<>();
  private final Departures departures = new Departures(checker);
  private final Map<String, Long> forcedAt = new HashMap<>();

  /** The delivered handles that have a FIFO guarantee, in the order of delivery. */
  private final List<Handle> served = new ArrayList<>();

  CrossProcessFifoOrder(Checker checker) {
    super(checker);
  }

  /** A caller whose TTL expires before a grant reaches it may miss every turn. */
  @Override
  void subscribed(Call call) {
    if (isOrdered(call.options)
        && !call.isTtlTooShort()
        && call.isQueued()
        && !checker.spansSlots(call)
        && checker.servers.size() == 1
        && !checker.settings.tightTimeouts()) {
      waiting.add(new Waiter(call));
    }
  }

  /**
   * A grant that is not replicated is released, which costs its wait queue the entry. A wait queue
   * whose key was force-released has no entry either, until it is notified.
   */
  @Override
  void executed(Server server, Command command, @Nullable Object result) {
    if (command.kind() == Command.Kind.FORCE_RELEASE && Boolean.TRUE.equals(result)) {
      command.keys().asList().forEach(key -> forcedAt.put(key, checker.world.now()));
    }
    if (result instanceof Grant.Busy && command.permits() > 1) {
      for (String key : command.keys().asList()) {
        permitRefusedAt.put(new QueueId(command.process(), LockKeys.of(key)), checker.world.now());
      }
    }
    if (command.kind() == Command.Kind.WAIT && Boolean.FALSE.equals(result)) {
      grantDiscardedAt.put(new QueueId(command.process(), command.keys()), checker.world.now());
    }
  }

  private boolean hasLostQueueEntry(Call call) {
    return grantDiscardedAt.getOrDefault(queueOf(call), Long.MIN_VALUE)
            > call.requestedAt - LONGEST_PAUSE
        || call.keys.asList().stream()
            .anyMatch(key -> forcedAt.getOrDefault(key, Long.MIN_VALUE) > call.requestedAt);
  }

  /** Returns whether an older waiter in its queue may have given up without being notified yet. */
  private boolean wasBehindAnother(Call call) {
    return waiting.stream()
        .map(waiter -> waiter.call)
        .anyMatch(older -> older.requestOrder < call.requestOrder && older.isInSameQueue(call));
  }

  private static QueueId queueOf(Call call) {
    return new QueueId(call.instance.process(), call.keys);
  }

  /** A grant that arrives too late for a short TTL is also released. */
  @Override
  void ended(Call call) {
    if (call.isTtlTooShort()) {
      grantDiscardedAt.put(queueOf(call), checker.world.now());
    }
    if (call.wantsLock() && !call.hasLock() && !call.options.waitAtMost().isZero()) {
      departures.add(call);
      moveUpBehind(call);
    }
    onLeftQueue(call, false);
  }

  /** The waiters behind the call now need their own entry, unless they get the keys by handoff. */
  private void onLeftQueue(Call call, boolean handsOff) {
    for (Waiter waiter : waiting) {
      if (waiter.call.isInSameQueue(call)
          && waiter.call.requestOrder > call.requestOrder
          && !(handsOff && waiter.call.options.permits() == 1)) {
        waiter.since = checker.world.now();
      }
    }
  }

  /**
   * A locker may queue only two waiters for a full semaphore, whatever their other keys. The third
   * needs an entry only from now on.
   */
  private void moveUpBehind(Call departed) {
    for (Waiter waiter : waiting) {
      Call call = waiter.call;
      if (!departed.keys.equals(call.keys)
          && isEarlierPermitCall(departed, call)
          && wasFullSince(call, departed.requestedAt)
          && checker.calls.stream()
              .anyMatch(
                  other ->
                      other != departed && other.isWaiting() && isEarlierPermitCall(other, call))) {
        waiter.since = checker.world.now();
      }
    }
  }

  /** Returns whether the call's process was refused a permit on one of the call's keys. */
  private boolean wasFullSince(Call call, long time) {
    return call.keys.asList().stream()
        .map(key -> new QueueId(call.instance.process(), LockKeys.of(key)))
        .anyMatch(queue -> permitRefusedAt.getOrDefault(queue, Long.MIN_VALUE) >= time);
  }

  private static boolean isEarlierPermitCall(Call other, Call call) {
    return other.requestOrder < call.requestOrder
        && other.instance.equals(call.instance)
        && call.options.permits() > 1
        && other.options.permits() >= call.options.permits()
        && !other.options.shared()
        && !Collections.disjoint(other.keys.asSet(), call.keys.asSet());
  }

  @Override
  void delivered(Handle handle) {
    for (Waiter waiter : waiting) {
      if (waiter.call == handle.call) {
        check(waiter, handle);
      }
    }
    waiting.removeIf(waiter -> waiter.call == handle.call || waiter.call.isOver());
    // After a failed attempt, the head may have had no entry to protect the waiters behind it.
    boolean handsOff = checker.settings.capabilities().transfers() && handle.permits == 1;
    moveUpBehind(handle.call);
    onLeftQueue(handle.call, handsOff && isUndisturbed(handle, handle.call.requestedAt));
    if (handle.permits > 1 && departures.inheritsFromOlder(handle, handle.call.requestedAt)) {
      // It may have been served through an inherited entry, and then leaves its own to the next.
      departures.add(handle.call);
    }
    if (isOrdered(handle.call.options) && !handle.isTokenSupplied) {
      served.add(handle);
    }
  }

  private void check(Waiter waiter, Handle handle) {
    Call call = waiter.call;
    if (hasLostQueueEntry(call) || wasBehindAnother(call)) {
      return;
    }
    long enqueueTime = enqueueTime(handle);
    for (int i = served.size() - 1; i >= 0; i--) {
      Handle other = served.get(i);
      if (other.deliveredAt < waiter.since + enqueueTime) {
        return;
      }
      if (other.deliveredAt < handle.history.freshlyGrantedAt
          && other.history.freshlyGrantedAt > waiter.since + enqueueTime
          && other.call.requestedAt > call.requestedAt + enqueueTime
          && !other.instance().equals(call.instance)
          && hasToWaitFor(other, handle)
          && !leftRoomFor(other, handle)
          && !departures.inheritsFromOlder(other, call.requestedAt + enqueueTime)
          && isUndisturbed(handle, call.requestedAt)
          && isUndisturbed(other, call.requestedAt)
          && checker.calls.stream().noneMatch(earlier -> isUnfairBefore(earlier, call))) {
        String detail = handle + " of " + call + " after " + other + " of " + other.call;
        violated("a caller is served after a later one", call.keys.asList().get(0), detail);
      }
    }
  }

  /** A later permit waiter may enter first if a permit stays free for the earlier one. */
  private static boolean leftRoomFor(Handle newcomer, Handle older) {
    return newcomer.permits > 1
        && older.permits > 1
        && older.keys.asList().stream()
            .allMatch(
                key ->
                    newcomer.history.holdersAtGrant.getOrDefault(key, 0)
                        <= newcomer.permits - older.weight);
  }

  private static boolean isOrdered(LockOptions options) {
    return options.fair() || options.permits() > 1;
  }

  private static boolean hasToWaitFor(Handle newcomer, Handle older) {
    boolean bothAreLimited = newcomer.permits < Mode.UNLIMITED && older.permits < Mode.UNLIMITED;
    return (newcomer.permits == 1 || older.permits == 1 || bothAreLimited)
        && !Collections.disjoint(newcomer.keys.asSet(), older.keys.asSet());
  }

  /** Returns how long it may take until a caller has an entry in the server's queue. */
  private long enqueueTime(Handle handle) {
    Call call = handle.call;
    return SLACK
        + 6 * call.instance.normalLatency()
        + 4 * checker.settings.maxSchedulingDelay()
        + (handle.grantedAt - call.requestedAt) / 50
        + Departures.UNTIL_ENTRY_MOVES;
  }

  /**
   * Returns whether there was no fault since that time, nor since the token was first used. A grant
   * for an older caller goes to a later one if its reply did not arrive in time.
   */
  private boolean isUndisturbed(Handle handle, long since) {
    long start = Math.min(since, handle.history.firstSentAt);
    return checker.isFullyHealthy(handle.instance(), start)
        && checker.isResponsiveSince(handle.instance(), start)
        && !handle.instance().hadLatencySpikeSince(start);
  }

  /**
   * Returns whether {@code other} is an earlier call of the same locker that can delay {@code call}
   * out of FIFO order: it is unordered, its TTL is too short to use a grant, or it spans slots.
   */
  private boolean isUnfairBefore(Call other, Call call) {
    return other.requestOrder < call.requestOrder
        && other.wantsLock()
        && (!isOrdered(other.options) || other.isTtlTooShort() || checker.spansSlots(other))
        && other.instance.equals(call.instance)
        && !Collections.disjoint(other.keys.asSet(), call.keys.asSet());
  }
}
