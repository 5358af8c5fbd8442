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
 * Finds guarantee violations in the events that the workers recorded.
 *
 * <p>Only certain violations count. A handle is valid from when it was received until it was last
 * seen valid, so a paused client claims no validity during the pause unless its handle is still
 * valid afterwards. A violation that {@link #checkPartial} finds is also one in the full history.
 *
 * <p>With asynchronous replication, a failover may lose the latest writes. A key may then have two
 * holders, a released lock may still exist, and a reader may get the stale fencing token of earlier
 * readers. These findings are excused and counted if such a failover {@linkplain
 * LossyFailover#explains explains} them. Everything else is a violation, including other fencing
 * token regressions.
 */
final class Checker {

  /** How long a body may run after its lock is lost, excluding scheduling delays. */
  static final Duration NOTIFIED_WITHIN = Duration.ofMillis(100);

  static final String EXCLUSION =
      "no two handles for a key are valid at the same time, unless both are shared";
  static final String PERMIT_LIMIT = "no more handles are valid than there are permits";
  static final String FENCING_TOKENS =
      "fencing tokens increase in grant order, and concurrent readers have the same token";
  static final String FIFO = "no caller that waits in FIFO order is overtaken";
  static final String LOSS_NOTIFICATION = "no lock is lost without its holder being notified";
  static final String STAYS_INVALID = "a handle that was invalid never becomes valid again";
  static final String ONE_OUTCOME = "every caller gets exactly one outcome";
  static final String NO_LEAKED_KEYS = "no lock is left when all clients have closed";
  static final String ONLY_LOCK_ERRORS = "every error is a Monolock exception";

  private final List<LossyFailover> lossyFailovers;
  private final Duration longestTtl;
  private final long firstFault;

  /**
   * Creates a checker.
   *
   * @param lossyFailovers the failovers that may have lost writes
   * @param longestTtl the longest TTL of any lock
   * @param firstFault when the first fault was injected; FIFO order is only checked before that
   */
  Checker(List<LossyFailover> lossyFailovers, Duration longestTtl, long firstFault) {
    this.lossyFailovers = List.copyOf(lossyFailovers);
    this.longestTtl = longestTtl;
    this.firstFault = firstFault;
  }

  /** Checks a history while calls are still in flight. */
  Findings checkPartial(History history) {
    Findings.Builder found = new Findings.Builder();
    checkHolders(history, found);
    checkFencingTokens(history, found);
    found.addAll(fifoViolations(history));
    found.addAll(lossViolations(history));
    found.addAll(outcomeViolations(history, false));
    return found.build();
  }

  /**
   * Checks a history after all calls should have ended.
   *
   * @param keysLeft the keys that still exist and cannot have expired yet
   * @param now when the keys were read
   */
  Findings checkComplete(History history, List<String> keysLeft, long now) {
    Findings.Builder found = new Findings.Builder();
    checkHolders(history, found);
    checkFencingTokens(history, found);
    found.addAll(fifoViolations(history));
    found.addAll(lossViolations(history));
    found.addAll(outcomeViolations(history, true));
    checkLeakedKeys(keysLeft, now, found);
    return found.build();
  }

  private void checkHolders(History history, Findings.Builder found) {
    holdersByKey(history)
        .forEach(
            (key, holders) -> {
              List<HandleHeld> valid = new ArrayList<>();
              for (HandleHeld next : holders) {
                valid.removeIf(held -> held.validUntil() <= next.at());
                for (HandleHeld held : valid) {
                  if (held.at() < next.validUntil()) {
                    checkOverlap(key, held, next, found);
                  }
                }
                checkPermits(key, valid, next, found);
                valid.add(next);
              }
            });
  }

  /** Checks two handles that held a key at the same time. */
  private void checkOverlap(String key, HandleHeld held, HandleHeld next, Findings.Builder found) {
    if (!held.mayOverlap(next)) {
      found.add(
          new Violation(EXCLUSION, List.of(held, next)), findExcuse(key, List.of(held), next));
    } else if (held.fencingToken() > 0
        && next.fencingToken() > 0
        && held.fencingToken() != next.fencingToken()) {
      found.add(
          new Violation(FENCING_TOKENS, List.of(held, next)), findExcuse(key, List.of(held), next));
    }
  }

  /** Counts only holders that held the key from before the next request until its grant. */
  private void checkPermits(
      String key, List<HandleHeld> valid, HandleHeld next, Findings.Builder found) {
    List<HandleHeld> before = valid.stream().filter(held -> held.at() < next.sent()).toList();
    if (next.permits() > 1 && before.size() >= next.permits()) {
      List<CallEvent> events = new ArrayList<>(before);
      events.add(next);
      found.add(new Violation(PERMIT_LIMIT, events), findExcuse(key, before, next));
    }
  }

  private Optional<LossyFailover> findExcuse(String key, List<HandleHeld> before, HandleHeld next) {
    return lossyFailovers.stream()
        .filter(failover -> before.stream().anyMatch(held -> failover.explains(key, held, next)))
        .findFirst();
  }

  /** A grant certainly precedes another if it was received before the other was requested. */
  private void checkFencingTokens(History history, Findings.Builder found) {
    for (Map.Entry<String, List<HandleHeld>> entry : holdersByKey(history).entrySet()) {
      List<HandleHeld> holders =
          entry.getValue().stream().filter(held -> held.fencingToken() > 0).toList();
      Deque<HandleHeld> received = new ArrayDeque<>(holders);
      HandleHeld highest = null;
      List<HandleHeld> bySendTime = new ArrayList<>(holders);
      bySendTime.sort(Comparator.comparingLong(HandleHeld::sent));
      for (HandleHeld next : bySendTime) {
        while (!received.isEmpty() && received.element().at() < next.sent()) {
          HandleHeld earlier = received.remove();
          highest =
              highest == null || earlier.fencingToken() > highest.fencingToken()
                  ? earlier
                  : highest;
        }
        if (highest != null
            && (next.fencingToken() < highest.fencingToken()
                || (next.fencingToken() == highest.fencingToken() && !next.mayOverlap(highest)))) {
          // a reader gets the token of the current readers, which may predate the lost writes
          found.add(
              new Violation(FENCING_TOKENS, List.of(highest, next)),
              next.permits() > 1
                  ? findExcuse(entry.getKey(), List.of(highest), next)
                  : Optional.empty());
        }
      }
    }
  }

  private List<Violation> fifoViolations(History history) {
    FifoCheck check = new FifoCheck(history);
    return holdersByKey(history).values().stream()
        .map(all -> all.stream().filter(held -> held.at() < firstFault).toList())
        .flatMap(holders -> check.check(holders).stream())
        .toList();
  }

  /** Returns the handles that certainly held each key, in the order they were received. */
  private static Map<String, List<HandleHeld>> holdersByKey(History history) {
    Map<String, List<HandleHeld>> byKey = new HashMap<>();
    for (HandleHeld held : history.held()) {
      if (held.wasValid()) {
        held.keys().forEach(key -> byKey.computeIfAbsent(key, any -> new ArrayList<>()).add(held));
      }
    }
    byKey.values().forEach(holders -> holders.sort(Comparator.comparingLong(HandleHeld::at)));
    return byKey;
  }

  private static List<Violation> lossViolations(History history) {
    List<Violation> found = new ArrayList<>();
    for (HandleHeld held : history.held()) {
      if (held.revived()) {
        found.add(new Violation(STAYS_INVALID, List.of(held)));
      }
      if (held.expectsNotification()
          && held.invalidSince() != HandleHeld.NEVER
          && held.notified() - held.invalidSince() - held.schedulingDelay()
              > NOTIFIED_WITHIN.toNanos()) {
        found.add(new Violation(LOSS_NOTIFICATION, List.of(held)));
      }
    }
    return found;
  }

  private static List<Violation> outcomeViolations(History history, boolean isFinished) {
    Map<String, List<CallEnded>> byCall = new HashMap<>();
    List<Violation> found = new ArrayList<>();
    for (CallEnded ended : history.ended()) {
      byCall.computeIfAbsent(ended.call(), any -> new ArrayList<>()).add(ended);
      if (isForeignError(ended.outcome())) {
        found.add(new Violation(ONLY_LOCK_ERRORS, List.of(ended)));
      }
    }
    for (CallBegan began : history.began()) {
      List<CallEnded> ended = byCall.getOrDefault(began.call(), List.of());
      // a signal may be in flight when the caller cancels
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

  private void checkLeakedKeys(List<String> keys, long now, Findings.Builder found) {
    for (String key : keys) {
      found.add(
          new Violation(NO_LEAKED_KEYS + ", was " + key, List.of()),
          lossyFailovers.stream()
              .filter(failover -> failover.explainsLeakedKey(lockKeyOf(key), now, longestTtl))
              .findFirst());
    }
  }

  /** Returns the lock key for a Redis key, which may be an auxiliary key. */
  static String lockKeyOf(String key) {
    return key.replaceFirst(":(shared|about|queue(:.+)?)$", "");
  }

  private static boolean isForeignError(String outcome) {
    return outcome.contains(".")
        && !outcome.startsWith(LockException.class.getPackageName() + ".Lock");
  }
}
