// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.Objects.requireNonNull;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Holds whose check has failed, grouped by change and node. The groups are served round-robin, so
 * that a node with one lock is tried as often as a node with thousands. The rotation is over the
 * changes first, because a timeout names no node, and a message that stands in for one may vary.
 */
final class FailedChecks {

  private final Map<Hold, DueCheck> byHold = new HashMap<>();
  private final Map<Long, Map<Optional<String>, Set<DueCheck>>> byChange = new LinkedHashMap<>();

  void add(DueCheck due) {
    remove(due.hold());
    byHold.put(due.hold(), due);
    byChange
        .computeIfAbsent(due.failingSince(), any -> new LinkedHashMap<>())
        .computeIfAbsent(due.node(), any -> new LinkedHashSet<>())
        .add(due);
  }

  @Nullable DueCheck remove(Hold hold) {
    DueCheck due = byHold.remove(hold);
    if (due != null) {
      Map<Optional<String>, Set<DueCheck>> byNode =
          requireNonNull(byChange.get(due.failingSince()));
      Set<DueCheck> group = requireNonNull(byNode.get(due.node()));
      group.remove(due);
      if (group.isEmpty()) {
        byNode.remove(due.node());
      }
      if (byNode.isEmpty()) {
        byChange.remove(due.failingSince());
      }
    }
    return due;
  }

  /** Returns the oldest check that failed after the same change and on the same node. */
  @Nullable DueCheck oldestLike(DueCheck due) {
    Set<DueCheck> group = byChange.getOrDefault(due.failingSince(), Map.of()).get(due.node());
    return group == null ? null : group.iterator().next();
  }

  /** Returns the oldest check of the next group in the rotation. */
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
