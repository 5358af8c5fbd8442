// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The faults, options and other alternatives that a scenario draws from. A regression seed is
 * pinned together with the alternatives that existed then, so that adding one does not change its
 * scenario.
 *
 * @param pinned the constants by the name of their enum; null for all current constants
 */
record Catalog(@Nullable Map<String, List<String>> pinned) {
  private static final Catalog CURRENT = new Catalog(null);
  private static final Map<Long, Catalog> PINNED = parse(Resources.lines("regression-seeds.txt"));

  static Catalog of(long seed) {
    return PINNED.getOrDefault(seed, CURRENT);
  }

  static Set<Long> pinnedSeeds() {
    return new TreeSet<>(PINNED.keySet());
  }

  /** A line of alternatives applies to all seeds below it, until another one replaces it. */
  static Map<Long, Catalog> parse(List<String> lines) {
    Map<Long, Catalog> bySeed = new HashMap<>();
    Map<String, List<String>> alternatives = new HashMap<>();
    for (String line : lines) {
      List<String> words = List.of(line.split(" +", -1));
      if (words.get(0).endsWith(":")) {
        alternatives.put(words.get(0).replace(":", ""), words.subList(1, words.size()));
      } else {
        bySeed.put(Long.parseLong(words.get(0)), new Catalog(Map.copyOf(alternatives)));
      }
    }
    return bySeed;
  }

  /** Returns the alternatives of one kind; none if the kind is newer than a pinned seed. */
  <E extends Enum<E>> List<E> values(Class<E> type) {
    if (pinned == null) {
      return List.of(type.getEnumConstants());
    }
    return pinned.getOrDefault(type.getSimpleName(), List.of()).stream()
        .map(name -> Enum.valueOf(type, name))
        .toList();
  }

  /**
   * Draws an option. A seed that was pinned before the option existed draws nothing.
   *
   * @param former what scenarios did before the option existed
   */
  <E extends Enum<E>> E pick(E former, SeededRandom random) {
    List<E> values = values(former.getDeclaringClass());
    return values.isEmpty() ? former : random.pick(values);
  }

  @Override
  public String toString() {
    return pinned == null ? "current" : "pinned";
  }
}
