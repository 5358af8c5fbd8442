// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.List;

/** How the library is broken on purpose, to show that the checker notices. */
enum Breakage {
  /** Not at all. */
  NONE,
  /** Handles count their lease from the answer, without allowance for drift. */
  DEADLINE(Checker.EXCLUSION),
  /** A release deletes the keys even of another holder. */
  TOKEN(Checker.EXCLUSION),
  /** Locks that share a key do not mark it as held. */
  MARK(Checker.EXCLUSION, Checker.TOKENS),
  /** One more holder gets a permit than there may be. */
  LIMIT(Checker.LIMIT),
  /** A key that is shared ends with the ttl of the holder that joined last. */
  EXPIRY(Checker.EXCLUSION),
  /** Waiters do not heed the queue, so that a writer does not close the door to new readers. */
  DOOR(Checker.TURN),
  /** A waiter that gives up keeps its place, for an hour. */
  PLACE(Checker.NOTHING_LEFT);

  @SuppressWarnings("ImmutableEnumChecker") // List.of is unmodifiable
  private final List<String> rules;

  Breakage(String... rules) {
    this.rules = List.of(rules);
  }

  /** Whether this breakage exists to provoke the violation. Without a breakage, any one counts. */
  boolean isShownBy(Violation violation) {
    return rules.isEmpty() || rules.stream().anyMatch(violation.rule()::startsWith);
  }
}
