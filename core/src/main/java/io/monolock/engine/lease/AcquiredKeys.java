// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.SmallSet;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The keys that a token has acquired, or may have, and that no caller or release is responsible for
 * yet. Keys stay grouped as they were acquired, because the store releases a group only if all its
 * keys are owned.
 */
final class AcquiredKeys {

  private record Group(LockKeys keys) implements KeyedSet.Element {}

  private final KeyedSet<Group> groups = new KeyedSet<>();

  /** The groups that may have keys which nothing needs any more. */
  private final SmallSet<Group> unchecked = new SmallSet<>();

  boolean isEmpty() {
    return groups.isEmpty();
  }

  boolean containsAny(LockKeys keys) {
    return groups.hasAny(keys);
  }

  void add(LockKeys keys) {
    Group group = new Group(keys);
    groups.add(group);
    unchecked.add(group);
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
    for (Group group : groups.withAny(keys)) {
      if (group.keys.equals(keys)) {
        forget(group);
      } else {
        var unused = split(group, keys.asSet()::contains);
      }
    }
  }

  /** Records that a hold, release or command on the keys has ended. */
  void checkAgain(LockKeys keys) {
    groups.withAny(keys).forEach(unchecked::add);
  }

  /** Removes the keys that are not needed, and returns them by group. */
  List<LockKeys> removeUnneeded(Predicate<LockKeys> isAnyNeeded) {
    List<LockKeys> removed = new ArrayList<>();
    for (Group group : unchecked.toList()) {
      unchecked.remove(group);
      split(group, key -> !isAnyNeeded.test(LockKeys.of(key))).ifPresent(removed::add);
    }
    return removed;
  }

  /** Removes the matching keys of a group, and returns them. */
  private Optional<LockKeys> split(Group group, Predicate<String> condition) {
    Optional<LockKeys> matching = group.keys.filter(condition);
    if (matching.isPresent()) {
      forget(group);
      without(group.keys, matching.get()).ifPresent(this::add);
    }
    return matching;
  }

  static Optional<LockKeys> without(LockKeys keys, LockKeys removed) {
    Set<String> gone = removed.asSet();
    return keys.filter(key -> !gone.contains(key));
  }

  private void forget(Group group) {
    groups.remove(group);
    unchecked.remove(group);
  }
}
