// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.chaos.CallEvent.AttemptWasUnparked;
import io.monolock.chaos.CallEvent.CallBegan;
import io.monolock.chaos.CallEvent.CallEnded;
import io.monolock.chaos.CallEvent.CallWaits;
import io.monolock.chaos.CallEvent.CommandWasSlow;
import io.monolock.chaos.CallEvent.HandleHeld;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The events of all workers of all clients so far. */
final class History {

  private final List<CallBegan> began = new ArrayList<>();
  private final List<CallWaits> waiting = new ArrayList<>();
  private final List<CallEnded> ended = new ArrayList<>();
  private final List<HandleHeld> held = new ArrayList<>();
  private final List<CommandWasSlow> slow = new ArrayList<>();
  private final Map<String, Long> parkedAttempts = new TreeMap<>();

  static History of(CallEvent... events) {
    History history = new History();
    List.of(events).forEach(history::add);
    return history;
  }

  synchronized void add(CallEvent event) {
    if (event instanceof CallBegan e) {
      began.add(e);
    } else if (event instanceof CallWaits e) {
      waiting.add(e);
    } else if (event instanceof CallEnded e) {
      ended.add(e);
    } else if (event instanceof HandleHeld e) {
      held.add(spansSlots(e) ? withSentAtCallStart(e) : e);
    } else if (event instanceof CommandWasSlow e) {
      slow.add(e);
    } else if (event instanceof AttemptWasUnparked e) {
      parkedAttempts.merge(e.outcome(), 1L, Long::sum);
    }
  }

  private static boolean spansSlots(HandleHeld handle) {
    return handle.keys().stream()
            .map(key -> key.substring(0, key.indexOf('}') + 1))
            .distinct()
            .count()
        > 1;
  }

  /**
   * The deadline of a lock across slots counts from its renewal after the last grant, so it does
   * not tell when the earlier slots were granted. That may have been at any time during the call.
   */
  private HandleHeld withSentAtCallStart(HandleHeld handle) {
    long sent =
        began.stream()
            .filter(event -> event.call().equals(handle.call()))
            .mapToLong(CallBegan::at)
            .findAny()
            .orElse(handle.sent());
    return new HandleHeld(
        handle.at(),
        sent,
        handle.call(),
        handle.keys(),
        handle.permits(),
        handle.fifo(),
        handle.fencingToken(),
        handle.validUntil(),
        handle.invalidSince(),
        handle.notified(),
        handle.schedulingDelay(),
        handle.expectsNotification(),
        handle.revived(),
        handle.firstDeadline());
  }

  /** Returns the events together with all other events of the same calls. */
  synchronized List<CallEvent> withContext(List<CallEvent> events) {
    Set<CallEvent> all = new LinkedHashSet<>(events);
    Set<String> calls = events.stream().map(CallEvent::call).collect(Collectors.toSet());
    Stream.of(began, waiting, ended, held)
        .flatMap(List::stream)
        .filter(event -> calls.contains(event.call()))
        .forEach(all::add);
    return all.stream().sorted(Comparator.comparingLong(CallEvent::at)).toList();
  }

  synchronized List<CallBegan> began() {
    return List.copyOf(began);
  }

  synchronized List<CallWaits> waiting() {
    return List.copyOf(waiting);
  }

  synchronized List<CallEnded> ended() {
    return List.copyOf(ended);
  }

  synchronized List<HandleHeld> held() {
    return List.copyOf(held);
  }

  /** Returns the number of parked attempts by outcome. */
  synchronized Map<String, Long> parkedAttempts() {
    return new TreeMap<>(parkedAttempts);
  }

  synchronized List<CommandWasSlow> slow() {
    return List.copyOf(slow);
  }
}
