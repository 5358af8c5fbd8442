// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.List;

/** A bug that is injected into the library to show that the checker detects it. */
enum InjectedBug {
  /** No bug. */
  NONE,
  /** Handles compute their deadline from the reply, with no safety margin for clock drift. */
  DEADLINE(Checker.EXCLUSION),
  /** A release deletes the keys without checking the owner token. */
  TOKEN(Checker.EXCLUSION),
  /** Shared locks do not mark their key as held. */
  MARK(Checker.EXCLUSION, Checker.FENCING_TOKENS),
  /** A semaphore grants one permit too many. */
  LIMIT(Checker.PERMIT_LIMIT),
  /** A shared key expires with the TTL of the holder that joined last. */
  EXPIRY(Checker.EXCLUSION),
  /** Waiters ignore the queue, so a waiting writer does not block new readers. */
  DOOR(Checker.FIFO),
  /** A waiter that gives up stays queued for an hour. */
  PLACE(Checker.NO_LEAKED_KEYS);

  @SuppressWarnings("ImmutableEnumChecker") // List.of is unmodifiable
  private final List<String> rules;

  InjectedBug(String... rules) {
    this.rules = List.of(rules);
  }

  /** Returns whether this bug is meant to cause the violation. {@link #NONE} matches any. */
  boolean isDetectedBy(Violation violation) {
    return rules.isEmpty() || rules.stream().anyMatch(violation.rule()::startsWith);
  }
}
