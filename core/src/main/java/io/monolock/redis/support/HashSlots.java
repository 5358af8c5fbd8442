// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.lettuce.core.cluster.SlotHash;
import io.monolock.internal.Text;
import io.monolock.store.LockKeys;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * The hash slots of a cluster. If a key has a hash tag, the text between its first opening brace
 * and the next closing brace, only the tag is hashed. Otherwise the whole key is.
 */
public final class HashSlots {

  private HashSlots() {}

  public static int of(String key) {
    // Lettuce's overload for strings would use the default charset.
    return SlotHash.getSlot(key.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Groups keys by slot, in ascending slot order.
   *
   * @param name maps a lock key to its Redis key
   */
  public static List<LockKeys> partition(LockKeys keys, UnaryOperator<String> name) {
    Map<Integer, List<String>> bySlot =
        keys.asList().stream()
            .collect(
                Collectors.groupingBy(
                    key -> of(name.apply(key)), TreeMap::new, Collectors.toList()));
    return bySlot.size() == 1 ? List.of(keys) : bySlot.values().stream().map(LockKeys::of).toList();
  }

  /**
   * Throws {@link IllegalArgumentException} unless all keys, including any auxiliary keys, are in
   * one slot.
   *
   * @param name maps a lock key to its Redis key
   */
  public static void check(LockKeys keys, UnaryOperator<String> name, boolean hasAuxiliaryKeys) {
    if (keys.asList().stream().map(name).mapToInt(HashSlots::of).distinct().count() > 1) {
      throw new IllegalArgumentException(
          "In a cluster, all keys of a lock must be in one hash slot, but found "
              + keys.asList().stream()
                  .map(key -> Text.escaped(key) + " in slot " + of(name.apply(key)))
                  .collect(Collectors.joining(", "))
              + "; give them the same hash tag, as in {order}:1 and {order}:2");
    }
    if (hasAuxiliaryKeys) {
      keys.asList().forEach(HashSlots::checkBraces);
    }
  }

  private static void checkBraces(String key) {
    if (!hasTag(key) && (key.contains("{") || key.contains("}"))) {
      throw new IllegalArgumentException(
          "In a cluster, fenced, fair and shared locks and permits cannot use a key that has a"
              + " brace but no hash tag: "
              + Text.escaped(key)
              + "; remove the braces or add a hash tag, as in {order}:1");
    }
  }

  /** Returns the text that decides the slot of a key. Unlike {@link #of}, this needs no Lettuce. */
  public static String hashedPart(String key) {
    int start = key.indexOf('{') + 1;
    return hasTag(key) ? key.substring(start, key.indexOf('}', start)) : key;
  }

  public static boolean hasTag(String key) {
    int open = key.indexOf('{');
    return open >= 0 && key.indexOf('}', open) > open + 1;
  }
}
