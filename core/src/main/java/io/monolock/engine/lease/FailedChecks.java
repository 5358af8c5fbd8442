// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import io.monolock.engine.lease.DueChecks.DueCheck;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Holds whose check has failed, grouped by outage. The outages are served round-robin, so that a
 * node with one lock is tried as often as a node with thousands.
 */
final class FailedChecks {

  private final Map<Hold, DueCheck> byHold = new HashMap<>();
  private final Map<Outage, Set<DueCheck>> byOutage = new LinkedHashMap<>();

  void add(DueCheck due) {
    remove(due.hold());
    byHold.put(due.hold(), due);
    byOutage.computeIfAbsent(due.outage(), any -> new LinkedHashSet<>()).add(due);
  }

  @Nullable DueCheck remove(Hold hold) {
    DueCheck due = byHold.remove(hold);
    if (due != null) {
      Set<DueCheck> group = requireNonNull(byOutage.get(due.outage()));
      group.remove(due);
      if (group.isEmpty()) {
        byOutage.remove(due.outage());
      }
    }
    return due;
  }

  @Nullable DueCheck oldestOf(Outage outage) {
    Set<DueCheck> group = byOutage.get(outage);
    return group == null ? null : group.iterator().next();
  }

  /** Returns the oldest check of the first outage, which then becomes the last. */
  @Nullable DueCheck next() {
    if (byOutage.isEmpty()) {
      return null;
    }
    Outage first = byOutage.keySet().iterator().next();
    byOutage.put(first, requireNonNull(byOutage.remove(first)));
    return oldestOf(first);
  }
}
