// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.LockOptions;
import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Of the callers that wait in the order of arrival, none is served after one of another process
 * that came later, once it is the first one in its locker, up to the way of a command.
 */
final class Turns extends Rule {

  private static final long SLACK = 1_000_000;

  /** A line that has given a grant back asks again after this at the latest. */
  private static final long LONGEST_PAUSE = 1_000_000_000;

  /** Those in one process that wait for the same keys. */
  private record Line(SimulatedProcess process, LockKeys keys) {}

  /** One that waits, and since when it has to have a place in the queue of the server. */
  private static final class Waiter {
    final Call call;
    long since;

    Waiter(Call call) {
      this.call = call;
      this.since = call.askedAt;
    }
  }

  private final List<Waiter> waiting = new ArrayList<>();
  private final Map<Line, Long> givenBackAt = new HashMap<>();
  private final Map<Line, Long> permitRefusedAt = new HashMap<>();
  private final Departures departures = new Departures(checker);
  private final Map<String, Long> forcedAt = new HashMap<>();

  /** All that were served in the order of arrival, in the order in which they were. */
  private final List<Handle> served = new ArrayList<>();

  Turns(Checker checker) {
    super(checker);
  }

  /** One whose ttl is over before it hears of a grant may miss each turn that it gets. */
  @Override
  void asked(Call call) {
    if (isOrdered(call.options)
        && !call.isTooShort()
        && call.isInLine()
        && !checker.spansSlots(call)
        && checker.servers.size() == 1
        && !checker.settings.tightTimeouts()) {
      waiting.add(new Waiter(call));
    }
  }

  /**
   * A grant that no replica has is given back, and with it the place of its line is gone. A line
   * whose key was freed by force has no place either, until it hears of that.
   */
  @Override
  void executed(Server server, Command command, @Nullable Object answer) {
    if (command.kind() == Command.Kind.FORCE_RELEASE && Boolean.TRUE.equals(answer)) {
      command.keys().asList().forEach(key -> forcedAt.put(key, checker.world.now()));
    }
    Object grant = answer instanceof Transfer transfer ? transfer.grant() : answer;
    if (grant instanceof Grant.Busy && command.permits() > 1) {
      for (String key : command.keys().asList()) {
        permitRefusedAt.put(new Line(command.process(), LockKeys.of(key)), checker.world.now());
      }
    }
    if (command.kind() == Command.Kind.WAIT && Boolean.FALSE.equals(answer)) {
      givenBackAt.put(new Line(command.process(), command.keys()), checker.world.now());
    }
  }

  private boolean hasLostItsPlace(Call call) {
    return givenBackAt.getOrDefault(lineOf(call), Long.MIN_VALUE) > call.askedAt - LONGEST_PAUSE
        || call.keys.asList().stream()
            .anyMatch(key -> forcedAt.getOrDefault(key, Long.MIN_VALUE) > call.askedAt);
  }

  /** Whether an older one of its line has just given up, and was not told yet. */
  private boolean wasBehindAnother(Call call) {
    return waiting.stream()
        .map(waiter -> waiter.call)
        .anyMatch(older -> older.askedOrder < call.askedOrder && older.isInLineOf(call));
  }

  private static Line lineOf(Call call) {
    return new Line(call.instance.process(), call.keys);
  }

  /** What came too late for a ttl that is too short is given back, too. */
  @Override
  void ended(Call call) {
    if (call.isTooShort()) {
      givenBackAt.put(lineOf(call), checker.world.now());
    }
    if (call.wantsLock() && !call.hasLock() && !call.options.waitAtMost().isZero()) {
      departures.add(call);
      moveUpBehind(call);
    }
    left(call, false);
  }

  /** Those behind it need a place of their own now, unless they are handed the keys. */
  private void left(Call call, boolean handsOver) {
    for (Waiter waiter : waiting) {
      if (waiter.call.isInLineOf(call)
          && waiter.call.askedOrder > call.askedOrder
          && !(handsOver && waiter.call.options.permits() == 1)) {
        waiter.since = checker.world.now();
      }
    }
  }

  /**
   * A locker queues only two waiters for a full semaphore, whatever their other keys. The third
   * needs an entry only from now on.
   */
  private void moveUpBehind(Call gone) {
    for (Waiter waiter : waiting) {
      Call call = waiter.call;
      if (!gone.keys.equals(call.keys)
          && isEarlierPermitCall(gone, call)
          && wasFullSince(call, gone.askedAt)
          && checker.calls.stream()
              .anyMatch(one -> one != gone && one.isWaiting() && isEarlierPermitCall(one, call))) {
        waiter.since = checker.world.now();
      }
    }
  }

  /** Returns whether the call's process was refused a permit on one of the call's keys. */
  private boolean wasFullSince(Call call, long time) {
    return call.keys.asList().stream()
        .map(key -> new Line(call.instance.process(), LockKeys.of(key)))
        .anyMatch(line -> permitRefusedAt.getOrDefault(line, Long.MIN_VALUE) >= time);
  }

  private static boolean isEarlierPermitCall(Call other, Call call) {
    return other.askedOrder < call.askedOrder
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
    // After a failed attempt, the first of a line may have had no entry to protect those behind it.
    boolean handsOver = checker.settings.abilities().transfers() && handle.permits == 1;
    moveUpBehind(handle.call);
    left(handle.call, handsOver && isUndisturbed(handle, handle.call.askedAt));
    if (handle.permits > 1 && departures.inheritsFromOlder(handle, handle.call.askedAt)) {
      // It may have been served through an inherited entry, and then leaves its own to the next.
      departures.add(handle.call);
    }
    if (isOrdered(handle.call.options) && !handle.isUsers) {
      served.add(handle);
    }
  }

  private void check(Waiter waiter, Handle handle) {
    Call call = waiter.call;
    if (hasLostItsPlace(call) || wasBehindAnother(call)) {
      return;
    }
    long underWay = underWay(handle);
    for (int i = served.size() - 1; i >= 0; i--) {
      Handle other = served.get(i);
      if (other.deliveredAt < waiter.since + underWay) {
        return;
      }
      if (other.deliveredAt < handle.facts.freshlyGrantedAt
          && other.facts.freshlyGrantedAt > waiter.since + underWay
          && other.call.askedAt > call.askedAt + underWay
          && !other.instance().equals(call.instance)
          && hasToWaitFor(other, handle)
          && !leftRoomFor(other, handle)
          && !departures.inheritsFromOlder(other, call.askedAt + underWay)
          && isUndisturbed(handle, call.askedAt)
          && isUndisturbed(other, call.askedAt)
          && checker.calls.stream().noneMatch(one -> isUnfairBefore(one, call))) {
        String detail = handle + " of " + call + " after " + other + " of " + other.call;
        broken("a caller is served after one that came later", call.keys.asList().get(0), detail);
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
                    newcomer.facts.holdersAtGrant.getOrDefault(key, 0)
                        <= newcomer.permits - older.weight);
  }

  private static boolean isOrdered(LockOptions options) {
    return options.fair() || options.permits() > 1;
  }

  private static boolean hasToWaitFor(Handle newcomer, Handle older) {
    boolean bothCount = newcomer.permits < Mode.UNLIMITED && older.permits < Mode.UNLIMITED;
    return (newcomer.permits == 1 || older.permits == 1 || bothCount)
        && !Collections.disjoint(newcomer.keys.asSet(), older.keys.asSet());
  }

  /** How long it may take until a caller has a place in the queue of the server. */
  private long underWay(Handle handle) {
    Call call = handle.call;
    return SLACK
        + 6 * call.instance.usualDelay()
        + 4 * checker.settings.longestHop()
        + (handle.grantedAt - call.askedAt) / 50
        + Departures.UNTIL_ENTRY_MOVES;
  }

  /**
   * Nothing was wrong since then, nor since its token was first used: what an older caller was
   * granted comes to a later one if no answer has come before.
   */
  private boolean isUndisturbed(Handle handle, long since) {
    long asked = Math.min(since, handle.facts.firstAskedAt);
    return checker.isUntroubled(handle.instance(), asked)
        && checker.isAwakeSince(handle.instance(), asked)
        && !handle.instance().wasLateSince(asked);
  }

  /**
   * Returns whether {@code other} is an earlier call of the same locker that can delay {@code call}
   * out of FIFO order: it is unordered, its TTL is too short to use a grant, or it spans slots.
   */
  private boolean isUnfairBefore(Call other, Call call) {
    return other.askedOrder < call.askedOrder
        && other.wantsLock()
        && (!isOrdered(other.options) || other.isTooShort() || checker.spansSlots(other))
        && other.instance.equals(call.instance)
        && !Collections.disjoint(other.keys.asSet(), call.keys.asSet());
  }
}
