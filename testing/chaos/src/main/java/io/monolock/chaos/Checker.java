// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.LockException;
import io.monolock.chaos.CallEvent.CallBegan;
import io.monolock.chaos.CallEvent.CallEnded;
import io.monolock.chaos.CallEvent.HandleHeld;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads the events of the workers and finds broken guarantees.
 *
 * <p>Only certain violations count. A handle is valid from when it was received until it was last
 * seen valid, so a frozen client claims no validity for that time unless its handle is still valid
 * afterwards. A violation that {@link #soFar} finds in a part of the history is one in all of it.
 *
 * <p>Where replication is asynchronous, a fail-over may lose the last writes. One key may then have
 * two holders, and a released lock may still exist: that is excused, and counted, if there was such
 * a fail-over of its key at that time. So is one that shares the key and has the fencing token of
 * those that did so before. All else is a violation, other fencing tokens included.
 */
final class Checker {

  /**
   * How long a body may run after its lock is lost, not counting the time in which its threads did
   * not run.
   */
  static final Duration NOTIFIED_WITHIN = Duration.ofMillis(100);

  static final String EXCLUSION =
      "no two handles are valid at one instant on one key, unless both share it";
  static final String LIMIT = "no more handles are valid than there are permits";
  static final String TOKENS =
      "fencing tokens increase in the order of grants, and are one for all that share";
  static final String TURN =
      "no caller that waits in the order of arrival is served after one that came later";
  static final String NOTIFIED = "no lock is lost without its holder being notified";
  static final String STAYS_INVALID = "a handle that was invalid never becomes valid again";
  static final String ONE_OUTCOME = "every caller gets exactly one outcome";
  static final String NOTHING_LEFT = "no lock is left when all clients have closed";
  static final String OWN_ERRORS = "every error is one of the library's own";

  private final List<LossyFailOver> lossyFailOvers;
  private final Duration longestTtl;
  private final long firstFault;

  /**
   * Creates a checker.
   *
   * @param lossyFailOvers the fail-overs that may have lost writes
   * @param longestTtl the longest ttl of any lock
   * @param firstFault when the first fault was injected: the order of arrival is kept as long as
   *     nothing fails
   */
  Checker(List<LossyFailOver> lossyFailOvers, Duration longestTtl, long firstFault) {
    this.lossyFailOvers = List.copyOf(lossyFailOvers);
    this.longestTtl = longestTtl;
    this.firstFault = firstFault;
  }

  /** Checks a history while calls are still under way. */
  Findings soFar(History history) {
    Findings.Builder found = new Findings.Builder();
    holders(history, found);
    tokens(history, found);
    found.addAll(turns(history));
    found.addAll(lateNotifications(history));
    found.addAll(outcomes(history, false));
    return found.build();
  }

  /**
   * Checks a history when all calls should have ended.
   *
   * @param keysLeft the keys that still exist, too early to have expired
   * @param now when they were read
   */
  Findings finished(History history, List<String> keysLeft, long now) {
    Findings.Builder found = new Findings.Builder();
    holders(history, found);
    tokens(history, found);
    found.addAll(turns(history));
    found.addAll(lateNotifications(history));
    found.addAll(outcomes(history, true));
    left(keysLeft, now, found);
    return found.build();
  }

  private void holders(History history, Findings.Builder found) {
    inOrderOfGrants(history)
        .forEach(
            (key, holders) -> {
              List<HandleHeld> valid = new ArrayList<>();
              for (HandleHeld next : holders) {
                valid.removeIf(held -> held.validUntil() <= next.at());
                for (HandleHeld held : valid) {
                  if (held.at() < next.validUntil()) {
                    meet(key, held, next, found);
                  }
                }
                limit(key, valid, next, found);
                valid.add(next);
              }
            });
  }

  /** Two hold a key at one time. */
  private void meet(String key, HandleHeld held, HandleHeld next, Findings.Builder found) {
    if (!held.sharesWith(next)) {
      found.add(new Violation(EXCLUSION, List.of(held, next)), excuse(key, List.of(held), next));
    } else if (held.fence() > 0 && next.fence() > 0 && held.fence() != next.fence()) {
      found.add(new Violation(TOKENS, List.of(held, next)), excuse(key, List.of(held), next));
    }
  }

  /** Those that held the key certainly before the next one asked, and when it was granted. */
  private void limit(String key, List<HandleHeld> valid, HandleHeld next, Findings.Builder found) {
    List<HandleHeld> before = valid.stream().filter(held -> held.at() < next.sent()).toList();
    if (next.permits() > 1 && before.size() >= next.permits()) {
      List<CallEvent> events = new ArrayList<>(before);
      events.add(next);
      found.add(new Violation(LIMIT, events), excuse(key, before, next));
    }
  }

  private Optional<LossyFailOver> excuse(String key, List<HandleHeld> before, HandleHeld next) {
    return lossyFailOvers.stream()
        .filter(failOver -> before.stream().anyMatch(held -> failOver.explains(key, held, next)))
        .findFirst();
  }

  /**
   * A lock was granted before another one if it was received before the other one was requested.
   */
  private void tokens(History history, Findings.Builder found) {
    for (Map.Entry<String, List<HandleHeld>> ofKey : inOrderOfGrants(history).entrySet()) {
      List<HandleHeld> holders =
          ofKey.getValue().stream().filter(held -> held.fence() > 0).toList();
      Deque<HandleHeld> received = new ArrayDeque<>(holders);
      HandleHeld highest = null;
      List<HandleHeld> inOrderOfCommands = new ArrayList<>(holders);
      inOrderOfCommands.sort(Comparator.comparingLong(HandleHeld::sent));
      for (HandleHeld next : inOrderOfCommands) {
        while (!received.isEmpty() && received.element().at() < next.sent()) {
          HandleHeld earlier = received.remove();
          highest = highest == null || earlier.fence() > highest.fence() ? earlier : highest;
        }
        if (highest != null
            && (next.fence() < highest.fence()
                || (next.fence() == highest.fence() && !next.sharesWith(highest)))) {
          // one that shares gets the number of the others, who may not know what was forgotten
          found.add(
              new Violation(TOKENS, List.of(highest, next)),
              next.permits() > 1
                  ? excuse(ofKey.getKey(), List.of(highest), next)
                  : Optional.empty());
        }
      }
    }
  }

  private List<Violation> turns(History history) {
    TurnCheck check = new TurnCheck(history);
    return inOrderOfGrants(history).values().stream()
        .map(all -> all.stream().filter(held -> held.at() < firstFault).toList())
        .flatMap(holders -> check.check(holders).stream())
        .toList();
  }

  /** For each key the handles that certainly held it, in the order in which they were received. */
  private static Map<String, List<HandleHeld>> inOrderOfGrants(History history) {
    Map<String, List<HandleHeld>> byKey = new HashMap<>();
    for (HandleHeld held : history.held()) {
      if (held.wasValid()) {
        held.keys().forEach(key -> byKey.computeIfAbsent(key, any -> new ArrayList<>()).add(held));
      }
    }
    byKey.values().forEach(holders -> holders.sort(Comparator.comparingLong(HandleHeld::at)));
    return byKey;
  }

  private static List<Violation> lateNotifications(History history) {
    List<Violation> found = new ArrayList<>();
    for (HandleHeld held : history.held()) {
      if (held.revived()) {
        found.add(new Violation(STAYS_INVALID, List.of(held)));
      }
      if (held.listens()
          && held.invalidSince() != HandleHeld.NEVER
          && held.notified() - held.invalidSince() - held.late() > NOTIFIED_WITHIN.toNanos()) {
        found.add(new Violation(NOTIFIED, List.of(held)));
      }
    }
    return found;
  }

  private static List<Violation> outcomes(History history, boolean isFinished) {
    Map<String, List<CallEnded>> byCall = new HashMap<>();
    List<Violation> found = new ArrayList<>();
    for (CallEnded ended : history.ended()) {
      byCall.computeIfAbsent(ended.call(), any -> new ArrayList<>()).add(ended);
      if (isForeign(ended.outcome())) {
        found.add(new Violation(OWN_ERRORS, List.of(ended)));
      }
    }
    for (CallBegan began : history.began()) {
      List<CallEnded> ended = byCall.getOrDefault(began.call(), List.of());
      // a signal may be under way when the caller cancels
      long signals =
          ended.stream().filter(end -> !end.outcome().equals(CallEnded.CANCELLED)).count();
      if (signals > 1 || (isFinished && ended.isEmpty())) {
        List<CallEvent> events = new ArrayList<>(ended);
        events.add(began);
        found.add(new Violation(ONE_OUTCOME, events));
      }
    }
    return found;
  }

  private void left(List<String> keys, long now, Findings.Builder found) {
    for (String key : keys) {
      found.add(
          new Violation(NOTHING_LEFT + ", was " + key, List.of()),
          lossyFailOvers.stream()
              .filter(failOver -> failOver.explainsKeyLeft(lockOf(key), now, longestTtl))
              .findFirst());
    }
  }

  /** The key of the lock to which a key of the server belongs. */
  static String lockOf(String key) {
    return key.replaceFirst(":(shared|about|queue(:.+)?)$", "");
  }

  private static boolean isForeign(String outcome) {
    return outcome.contains(".")
        && !outcome.startsWith(LockException.class.getPackageName() + ".Lock");
  }
}
