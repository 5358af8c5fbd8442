// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An insertion-ordered set that allocates no collection while it has at most one element, which is
 * the usual case for the per-lock sets of the engine. Not thread-safe.
 */
public class SmallSet<T> {

  private @Nullable T first;
  private @Nullable Set<T> rest;

  public void add(T element) {
    if (first == null) {
      first = element;
    } else if (!first.equals(element)) {
      if (rest == null) {
        rest = new LinkedHashSet<>();
      }
      rest.add(element);
    }
  }

  /** Removes an element, and returns whether it was present. */
  public boolean remove(T element) {
    if (!element.equals(first)) {
      return rest != null && rest.remove(element);
    }
    first = null;
    if (rest != null && !rest.isEmpty()) {
      first = rest.iterator().next();
      rest.remove(first);
    }
    return true;
  }

  public boolean isEmpty() {
    return first == null;
  }

  public int size() {
    return first == null ? 0 : rest == null ? 1 : 1 + rest.size();
  }

  public boolean contains(T element) {
    return element.equals(first) || (rest != null && rest.contains(element));
  }

  /** Returns the first matching element, or null if there is none. */
  public @Nullable T find(Predicate<? super T> condition) {
    if (first == null || condition.test(first)) {
      return first;
    }
    if (rest != null) {
      for (T element : rest) {
        if (condition.test(element)) {
          return element;
        }
      }
    }
    return null;
  }

  public boolean anyMatch(Predicate<? super T> condition) {
    return find(condition) != null;
  }

  /** Returns a copy of the matching elements. */
  public List<T> matching(Predicate<? super T> condition) {
    if (first == null || rest == null) {
      return first != null && condition.test(first) ? List.of(first) : List.of();
    }
    List<T> found = new ArrayList<>();
    if (condition.test(first)) {
      found.add(first);
    }
    for (T element : rest) {
      if (condition.test(element)) {
        found.add(element);
      }
    }
    return found;
  }

  /** Returns a copy, which can be iterated while the set changes. */
  public List<T> toList() {
    if (first == null) {
      return List.of();
    }
    if (rest == null || rest.isEmpty()) {
      return List.of(first);
    }
    List<T> all = new ArrayList<>(rest.size() + 1);
    all.add(first);
    all.addAll(rest);
    return Collections.unmodifiableList(all);
  }
}
