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
 * node with one lock is tried as often as a node with thousands. The rotation is over the changes
 * first, or a node whose messages vary would crowd out the others.
 */
final class FailedChecks {

  private final Map<Hold, DueCheck> byHold = new HashMap<>();
  private final Map<Long, Map<Outage, Set<DueCheck>>> byChange = new LinkedHashMap<>();

  void add(DueCheck due) {
    remove(due.hold());
    byHold.put(due.hold(), due);
    byChange
        .computeIfAbsent(due.outage().since(), any -> new LinkedHashMap<>())
        .computeIfAbsent(due.outage(), any -> new LinkedHashSet<>())
        .add(due);
  }

  @Nullable DueCheck remove(Hold hold) {
    DueCheck due = byHold.remove(hold);
    if (due != null) {
      Outage outage = due.outage();
      Map<Outage, Set<DueCheck>> outages = requireNonNull(byChange.get(outage.since()));
      Set<DueCheck> group = requireNonNull(outages.get(outage));
      group.remove(due);
      if (group.isEmpty()) {
        outages.remove(outage);
      }
      if (outages.isEmpty()) {
        byChange.remove(outage.since());
      }
    }
    return due;
  }

  @Nullable DueCheck oldestOf(Outage outage) {
    Set<DueCheck> group = byChange.getOrDefault(outage.since(), Map.of()).get(outage);
    return group == null ? null : group.iterator().next();
  }

  /** Returns the oldest check of the next outage in the rotation. */
  @Nullable DueCheck next() {
    return byChange.isEmpty() ? null : rotate(rotate(byChange)).iterator().next();
  }

  /** Moves the first entry to the end, and returns its value. */
  private static <K, V> V rotate(Map<K, V> entries) {
    K first = entries.keySet().iterator().next();
    V value = requireNonNull(entries.remove(first));
    entries.put(first, value);
    return value;
  }
}
