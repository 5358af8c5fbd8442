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

/**
 * Finds callers that were served after one that came later, on keys for which all wait in the order
 * of arrival.
 *
 * <p>Only the first waiter of a client has a place in the queue of the server, and that takes the
 * way of a command. So a caller counts from when it had to wait and all before it in its client
 * were served or had given up. It may be overtaken if a command of its client was slow meanwhile:
 * on a busy machine one may be given up, and with it the place.
 */
final class TurnCheck {

  /** The way of a command, and what the threads of a busy machine take. */
  static final long UNDER_WAY = 100_000_000;

  private final Map<String, Long> began = new HashMap<>();
  private final Map<String, String> plans = new HashMap<>();
  private final Map<String, Long> waits = new HashMap<>();
  private final List<CallEnded> inVain = new ArrayList<>();
  private final List<CommandWasSlow> slow;

  TurnCheck(History history) {
    slow = history.slow();
    for (CallBegan one : history.began()) {
      began.put(one.call(), one.at());
      plans.put(one.call(), one.what());
    }
    for (CallWaits one : history.waiting()) {
      waits.putIfAbsent(one.call(), one.at());
    }
    for (CallEnded one : history.ended()) {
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
                    && plans.getOrDefault(gone.call(), "").contains(holder.keys().toString())
                    && Math.abs(holder.sent() - gone.at()) <= UNDER_WAY);
  }

  /** Whether it may have stood before the other one in the line of their client. */
  private boolean isBefore(CallEvent event, HandleHeld late) {
    return event.client().equals(late.client())
        && began.getOrDefault(event.call(), 0L) < began.getOrDefault(late.call(), 0L);
  }
}
