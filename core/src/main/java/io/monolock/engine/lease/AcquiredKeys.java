// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.SmallSet;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * The keys that a token has acquired, or may have, and that no caller or release is responsible for
 * yet. Keys stay grouped as they were acquired, because the store releases a group only if all its
 * keys are owned.
 */
final class AcquiredKeys {

  private final SmallSet<LockKeys> groups = new SmallSet<>();

  boolean isEmpty() {
    return groups.isEmpty();
  }

  boolean containsAny(LockKeys keys) {
    return groups.anyMatch(keys::overlaps);
  }

  void add(LockKeys keys) {
    groups.add(keys);
  }

  /** Adds both halves of a partly lost group, so that bisection finds the keys still owned. */
  void addHalves(LockKeys keys) {
    int half = keys.size() / 2;
    if (half > 0) {
      add(LockKeys.of(keys.asList().subList(0, half)));
      add(LockKeys.of(keys.asList().subList(half, keys.size())));
    }
  }

  void remove(LockKeys keys) {
    groups.remove(keys);
    if (!groups.isEmpty()) {
      removeIf(keys.asSet()::contains);
    }
  }

  /** Removes the matching keys from every group, and returns them by group. */
  List<LockKeys> removeIf(Predicate<String> condition) {
    List<LockKeys> removed = new ArrayList<>();
    for (LockKeys group : groups.toList()) {
      List<String> matching = group.asList().stream().filter(condition).toList();
      if (!matching.isEmpty()) {
        groups.remove(group);
        removed.add(LockKeys.of(matching));
        if (matching.size() < group.size()) {
          groups.add(LockKeys.of(group.asList().stream().filter(condition.negate()).toList()));
        }
      }
    }
    return removed;
  }
}
