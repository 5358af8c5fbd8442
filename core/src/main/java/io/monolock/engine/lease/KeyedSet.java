// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.SmallSet;
import io.monolock.store.LockKeys;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A set whose elements can be found by their keys. A lease usually has one element of each kind,
 * but a lock across slots has one per slot, and a caller-supplied token one per lock. A large set
 * is therefore indexed, so that an event costs time only for the keys that it affects.
 */
final class KeyedSet<T extends KeyedSet.Element> extends SmallSet<T> {

  /** Has keys that never change. */
  interface Element {
    LockKeys keys();
  }

  private static final int MAX_SCANNED = 8;

  private @Nullable Map<String, SmallSet<T>> byKey;

  @Override
  public void add(T element) {
    super.add(element);
    if (byKey != null) {
      index(byKey, element);
    } else if (size() > MAX_SCANNED) {
      Map<String, SmallSet<T>> created = new HashMap<>();
      toList().forEach(each -> index(created, each));
      byKey = created;
    }
  }

  private void index(Map<String, SmallSet<T>> index, T element) {
    for (String key : element.keys().asList()) {
      index.computeIfAbsent(key, first -> new SmallSet<>()).add(element);
    }
  }

  @Override
  public boolean remove(T element) {
    if (!super.remove(element)) {
      return false;
    }
    if (isEmpty()) {
      byKey = null;
    } else if (byKey != null) {
      for (String key : element.keys().asList()) {
        byKey.computeIfPresent(
            key, (same, all) -> all.remove(element) && all.isEmpty() ? null : all);
      }
    }
    return true;
  }

  boolean hasAny(LockKeys keys) {
    return hasAny(keys, any -> true);
  }

  /** Returns whether an element has one of the keys and meets the condition. */
  boolean hasAny(LockKeys keys, Predicate<? super T> condition) {
    if (byKey == null) {
      return !isEmpty() && anyMatch(each -> condition.test(each) && each.keys().overlaps(keys));
    }
    for (String key : keys.asList()) {
      SmallSet<T> all = byKey.get(key);
      if (all != null && all.anyMatch(condition)) {
        return true;
      }
    }
    return false;
  }

  /** Returns a copy of the elements that have one of the keys. */
  List<T> withAny(LockKeys keys) {
    if (byKey == null) {
      return matching(each -> each.keys().overlaps(keys));
    }
    Set<T> found = new LinkedHashSet<>();
    for (String key : keys.asList()) {
      SmallSet<T> all = byKey.get(key);
      if (all != null) {
        found.addAll(all.toList());
      }
    }
    return List.copyOf(found);
  }
}
