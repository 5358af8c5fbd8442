// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Holds that wait for an ownership check to be sent, by age and by the prospect of a response. */
final class DueChecks {

  private static final Comparator<DueCheck> OLDEST_FIRST =
      Comparator.comparingLong(DueCheck::number);

  /**
   * A check for a silent node takes long, and a node that has just failed is more likely to return
   * or be replaced than one that is long down.
   */
  private static final Comparator<DueCheck> MOST_PROMISING_FIRST =
      Comparator.comparing(DueCheck::wasSilent)
          .thenComparing(Comparator.comparingLong(DueCheck::failingSince).reversed())
          .thenComparing(OLDEST_FIRST);

  private final Map<Hold, DueCheck> byHold = new HashMap<>();
  private final SortedSet<DueCheck> byAge = new TreeSet<>(OLDEST_FIRST);
  private final SortedSet<DueCheck> byProspect = new TreeSet<>(MOST_PROMISING_FIRST);

  /** Keeps the earlier entry if the hold has one. */
  void add(DueCheck due) {
    if (byHold.putIfAbsent(due.hold(), due) == null) {
      byAge.add(due);
      byProspect.add(due);
    }
  }

  @Nullable DueCheck remove(Hold hold) {
    DueCheck due = byHold.remove(hold);
    if (due != null) {
      byAge.remove(due);
      byProspect.remove(due);
    }
    return due;
  }

  boolean isEmpty() {
    return byHold.isEmpty();
  }

  DueCheck oldest() {
    return byAge.first();
  }

  DueCheck mostPromising() {
    return byProspect.first();
  }
}
