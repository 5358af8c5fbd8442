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
import java.util.stream.Stream;

/**
 * Finds callers that were overtaken on keys for which all callers wait in FIFO order.
 *
 * <p>Only the first waiter of a client has an entry in the server's queue, and creating it takes a
 * round trip. A caller therefore counts as queued once it has to wait and all earlier callers of
 * its client have been served or have given up. It may be overtaken if a command of its client was
 * slow meanwhile: on a busy machine a command can time out, which loses the entry.
 *
 * <p>A caller across slots waits for each of its keys in the same local queue as the callers of
 * that key alone, and so counts as one of them.
 */
final class FifoCheck {

  /** The time allowed for a round trip, including scheduling delays on a busy machine. */
  static final long ROUND_TRIP_NANOS = 100_000_000;

  private static final Pattern KEY_LIST = Pattern.compile("\\[([^\\]]+)]");

  private final Map<String, Long> began = new HashMap<>();
  private final Map<String, List<String>> keysByCall = new HashMap<>();
  private final Map<String, Long> waits = new HashMap<>();
  private final Map<String, Long> stoppedWaiting = new HashMap<>();
  private final List<CallBegan> acrossSlots = new ArrayList<>();
  private final List<CallEnded> unsuccessful = new ArrayList<>();
  private final List<CommandWasSlow> slow;

  FifoCheck(History history) {
    slow = history.slow();
    for (CallBegan event : history.began()) {
      began.put(event.call(), event.at());
      List<String> keys = keysOf(event);
      keysByCall.put(event.call(), keys);
      if (spansSlots(keys)) {
        acrossSlots.add(event);
      }
    }
    for (HandleHeld event : history.held()) {
      stoppedWaiting.put(event.call(), event.at());
    }
    for (CallWaits event : history.waiting()) {
      waits.putIfAbsent(event.call(), event.at());
    }
    for (CallEnded event : history.ended()) {
      stoppedWaiting.putIfAbsent(event.call(), event.at());
      if (!event.outcome().equals(CallEnded.VALUE)) {
        unsuccessful.add(event);
      }
    }
  }

  /**
   * Checks the holders of a key.
   *
   * @param holders the holders, in the order they acquired the key
   */
  List<Violation> check(List<HandleHeld> holders) {
    List<Violation> found = new ArrayList<>();
    if (holders.stream().allMatch(HandleHeld::fifo)) {
      for (int i = 0; i < holders.size(); i++) {
        HandleHeld waiter = holders.get(i);
        if (waiter.keys().size() == 1
            && waits.containsKey(waiter.call())
            && !hadSlowCommand(waiter)) {
          check(waiter, holders.subList(0, i), found);
        }
      }
    }
    return found;
  }

  private boolean hadSlowCommand(HandleHeld waiter) {
    return slowCommandsBefore(waiter, began.getOrDefault(waiter.call(), 0L)).findAny().isPresent();
  }

  /** Returns the slow commands of a holder's client between a time and its grant. */
  private Stream<CommandWasSlow> slowCommandsBefore(HandleHeld holder, long since) {
    return slow.stream()
        .filter(
            event ->
                event.client().equals(holder.client())
                    && event.sent() < holder.at()
                    && event.at() > since);
  }

  private void check(HandleHeld waiter, List<HandleHeld> before, List<Violation> found) {
    long waitingSince = waits.getOrDefault(waiter.call(), 0L);
    long atHeadSince = waitingSince;
    for (HandleHeld other : before) {
      if (isAheadLocally(other, waiter) && other.keys().equals(waiter.keys())) {
        atHeadSince = Math.max(atHeadSince, other.at());
      }
    }
    for (CallEnded other : unsuccessful) {
      if (isAheadLocally(other, waiter) && other.at() < waiter.at()) {
        atHeadSince = Math.max(atHeadSince, other.at());
      }
    }
    for (CallBegan other : acrossSlots) {
      if (isAheadLocally(other, waiter) && queuesFor(other, waiter.keys())) {
        atHeadSince = Math.max(atHeadSince, stoppedWaiting.getOrDefault(other.call(), waiter.at()));
      }
    }
    for (HandleHeld other : before) {
      if (began.getOrDefault(other.call(), 0L) > waitingSince + ROUND_TRIP_NANOS
          && other.sent() > atHeadSince + ROUND_TRIP_NANOS
          && other.at() < waiter.sent()
          && other.isOrderedWith(waiter)
          && !inheritsPosition(other, waitingSince + ROUND_TRIP_NANOS)) {
        found.add(new Violation(Checker.FIFO, List.of(other, waiter)));
        return;
      }
    }
  }

  /** Returns whether a caller of the same client that began by then just gave up on the keys. */
  private boolean inheritsPosition(HandleHeld holder, long beganBy) {
    return unsuccessful.stream()
        .anyMatch(
            abandoned ->
                isAheadLocally(abandoned, holder)
                    && began.getOrDefault(abandoned.call(), 0L) <= beganBy
                    && queuesFor(abandoned, holder.keys())
                    && abandoned.at() - holder.sent() <= ROUND_TRIP_NANOS
                    && holder.sent() - abandoned.at()
                        <= ROUND_TRIP_NANOS + 2 * longestAttempt(holder, abandoned.at()));
  }

  /** A turn can be inherited for two attempts, which take longer on a busy machine. */
  private long longestAttempt(HandleHeld holder, long since) {
    // A longer command is recorded as slow, unless it was parked.
    long granted = Math.min(holder.at() - holder.sent(), ROUND_TRIP_NANOS);
    return slowCommandsBefore(holder, since)
        .mapToLong(event -> event.at() - event.sent())
        .reduce(granted, Math::max);
  }

  private boolean queuesFor(CallEvent call, List<String> keys) {
    List<String> callKeys = keysByCall.getOrDefault(call.call(), List.of());
    return callKeys.containsAll(keys) && (callKeys.size() == keys.size() || spansSlots(callKeys));
  }

  private static List<String> keysOf(CallBegan call) {
    Matcher keys = KEY_LIST.matcher(call.request());
    return keys.find() ? List.of(keys.group(1).split(", ", -1)) : List.of();
  }

  /** Only the keys on a cluster have hash tags. */
  private static boolean spansSlots(List<String> keys) {
    return keys.stream().map(key -> key.substring(0, key.indexOf('}') + 1)).distinct().count() > 1;
  }

  /** Returns whether the call may have been ahead of the waiter in their client's wait queue. */
  private boolean isAheadLocally(CallEvent event, HandleHeld waiter) {
    return event.client().equals(waiter.client())
        && began.getOrDefault(event.call(), 0L) < began.getOrDefault(waiter.call(), 0L);
  }
}
