// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The findings of a checker.
 *
 * @param violations the violated guarantees
 * @param excused observations that a failover explains
 */
record Findings(List<Violation> violations, List<Excused> excused) {

  static final Findings NONE = new Findings(List.of(), List.of());

  /**
   * An observation that would be a violation without a failover that lost writes.
   *
   * @param violation the violation
   * @param failover the failover
   */
  record Excused(Violation violation, LossyFailover failover) {}

  boolean hasViolations() {
    return !violations.isEmpty();
  }

  static final class Builder {

    private final List<Violation> violations = new ArrayList<>();
    private final List<Excused> excused = new ArrayList<>();

    void addAll(List<Violation> found) {
      violations.addAll(found);
    }

    /**
     * Adds a violation, or excuses it.
     *
     * @param failover the failover that explains it, if there is one
     */
    void add(Violation violation, Optional<LossyFailover> failover) {
      failover.ifPresentOrElse(
          excuse -> excused.add(new Excused(violation, excuse)), () -> violations.add(violation));
    }

    Findings build() {
      return new Findings(List.copyOf(violations), List.copyOf(excused));
    }
  }
}
