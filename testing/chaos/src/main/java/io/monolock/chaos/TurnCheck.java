// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.CallBegan;
import io.monolock.chaos.CallEvent.CallEnded;
import io.monolock.chaos.CallEvent.CallWaits;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.chaos.CallEvent.HandleHeld;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds callers that were served after one that came later, on keys for which all wait in the order
 * of arrival.
 *
 * <p>Only the first waiter of a client has a place in the queue of the server, and that takes the
 * way of a command. So a caller counts from when it had to wait and all before it in its client
 * were served or had given up. It may be overtaken if a command of its client was slow meanwhile:
 * on a busy machine one may be given up, and with it the place.
 *
 * <p>A caller across slots waits for each of its keys in the same local queue as the callers of
 * that key alone, and so counts as one of them.
 */
final class TurnCheck {

  /** The way of a command, and what the threads of a busy machine take. */
  static final long UNDER_WAY = 100_000_000;

  private static final Pattern KEY_LIST = Pattern.compile("\\[([^\\]]+)]");

  private final Map<String, Long> began = new HashMap<>();
  private final Map<String, List<String>> keysByCall = new HashMap<>();
  private final Map<String, Long> waits = new HashMap<>();
  private final Map<String, Long> stoppedWaiting = new HashMap<>();
  private final List<CallBegan> acrossSlots = new ArrayList<>();
  private final List<CallEnded> inVain = new ArrayList<>();
  private final List<CommandWasSlow> slow;

  TurnCheck(History history) {
    slow = history.slow();
    for (CallBegan one : history.began()) {
      began.put(one.call(), one.at());
      List<String> keys = keysOf(one);
      keysByCall.put(one.call(), keys);
      if (spansSlots(keys)) {
        acrossSlots.add(one);
      }
    }
    for (HandleHeld one : history.held()) {
      stoppedWaiting.put(one.call(), one.at());
    }
    for (CallWaits one : history.waiting()) {
      waits.putIfAbsent(one.call(), one.at());
    }
    for (CallEnded one : history.ended()) {
      stoppedWaiting.putIfAbsent(one.call(), one.at());
      if (!one.outcome().equals(CallEnded.VALUE)) {
        inVain.add(one);
      }
    }
  }

  /**
   * Checks the holders of a key.
   *
   * @param holders in the order in which they got it
   */
  List<Violation> check(List<HandleHeld> holders) {
    List<Violation> found = new ArrayList<>();
    if (holders.stream().allMatch(HandleHeld::inTurn)) {
      for (int i = 0; i < holders.size(); i++) {
        HandleHeld late = holders.get(i);
        if (late.keys().size() == 1 && waits.containsKey(late.call()) && !isSlow(late)) {
          check(late, holders.subList(0, i), found);
        }
      }
    }
    return found;
  }

  private boolean isSlow(HandleHeld late) {
    long from = began.getOrDefault(late.call(), 0L);
    return slow.stream()
        .anyMatch(
            one -> one.client().equals(late.client()) && one.sent() < late.at() && one.at() > from);
  }

  private void check(HandleHeld late, List<HandleHeld> before, List<Violation> found) {
    long waited = waits.getOrDefault(late.call(), 0L);
    long first = waited;
    for (HandleHeld other : before) {
      if (isBefore(other, late) && other.keys().equals(late.keys())) {
        first = Math.max(first, other.at());
      }
    }
    for (CallEnded other : inVain) {
      if (isBefore(other, late) && other.at() < late.at()) {
        first = Math.max(first, other.at());
      }
    }
    for (CallBegan other : acrossSlots) {
      if (isBefore(other, late) && queuesFor(other, late.keys())) {
        first = Math.max(first, stoppedWaiting.getOrDefault(other.call(), late.at()));
      }
    }
    for (HandleHeld other : before) {
      if (began.getOrDefault(other.call(), 0L) > waited + UNDER_WAY
          && other.sent() > first + UNDER_WAY
          && other.at() < late.sent()
          && other.standsBehind(late)
          && !inheritsTurn(other, waited + UNDER_WAY)) {
        found.add(new Violation(Checker.TURN, List.of(other, late)));
        return;
      }
    }
  }

  /** Whether a caller of its client that began by that time has just given up on the same keys. */
  private boolean inheritsTurn(HandleHeld holder, long beganBy) {
    return inVain.stream()
        .anyMatch(
            gone ->
                isBefore(gone, holder)
                    && began.getOrDefault(gone.call(), 0L) <= beganBy
                    && queuesFor(gone, holder.keys())
                    && Math.abs(holder.sent() - gone.at()) <= UNDER_WAY);
  }

  private boolean queuesFor(CallEvent call, List<String> keys) {
    List<String> own = keysByCall.getOrDefault(call.call(), List.of());
    return own.equals(keys) || (spansSlots(own) && own.containsAll(keys));
  }

  private static List<String> keysOf(CallBegan call) {
    Matcher keys = KEY_LIST.matcher(call.what());
    return keys.find() ? List.of(keys.group(1).split(", ", -1)) : List.of();
  }

  /** Only the keys on a cluster have hash tags. */
  private static boolean spansSlots(List<String> keys) {
    return keys.stream().map(key -> key.substring(0, key.indexOf('}') + 1)).distinct().count() > 1;
  }

  /** Whether it may have stood before the other one in the line of their client. */
  private boolean isBefore(CallEvent event, HandleHeld late) {
    return event.client().equals(late.client())
        && began.getOrDefault(event.call(), 0L) < began.getOrDefault(late.call(), 0L);
  }
}
