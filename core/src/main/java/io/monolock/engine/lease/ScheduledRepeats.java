// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The keys of each token's scheduled {@link RepeatedRelease}s, which outlast their lease. */
final class ScheduledRepeats {

  private final Map<String, List<Set<String>>> byToken = new HashMap<>();

  /** Returns the keys of one repetition, from which {@link #cancel} removes. */
  Set<String> add(String token, LockKeys keys) {
    Set<String> due = new HashSet<>(keys.asList());
    byToken.computeIfAbsent(token, first -> new ArrayList<>()).add(due);
    return due;
  }

  @SuppressWarnings("ReferenceEquality") // several repetitions have the same keys
  void remove(String token, Set<String> due) {
    byToken.computeIfPresent(
        token, (same, all) -> all.removeIf(one -> one == due) && all.isEmpty() ? null : all);
  }

  void cancel(String token, LockKeys keys) {
    byToken.getOrDefault(token, List.of()).forEach(due -> due.removeAll(keys.asSet()));
  }
}
