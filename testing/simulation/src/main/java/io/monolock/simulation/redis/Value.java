// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.redis;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The immutable content of a key.
 *
 * @param text of a string; for a list, one character per element; otherwise empty
 * @param fields of a hash, in the order of insertion; otherwise empty
 * @param scores of a sorted set, in no order; otherwise empty
 * @param expiresAt the last millisecond in which the key exists, or {@link #NO_EXPIRY}
 */
public record Value(
    Type type,
    String text,
    Map<String, String> fields,
    Map<String, Double> scores,
    long expiresAt) {
  public static final long NO_EXPIRY = Long.MAX_VALUE;

  /** The data types that the scripts use. */
  public enum Type {
    STRING,
    HASH,
    LIST,
    ZSET
  }

  public static Value string(String text, long expiresAt) {
    return new Value(Type.STRING, text, Map.of(), Map.of(), expiresAt);
  }

  static Value empty(Type type) {
    return new Value(type, "", Map.of(), Map.of(), NO_EXPIRY);
  }

  Value pushed() {
    return new Value(type, text + "1", fields, scores, expiresAt);
  }

  /** Returns this list without one element, or null if that was the last. */
  public @Nullable Value popped() {
    return text.length() == 1
        ? null
        : new Value(type, text.substring(1), fields, scores, expiresAt);
  }

  Value withFields(Map<String, String> changed) {
    return new Value(type, text, changed, scores, expiresAt);
  }

  Value withScores(Map<String, Double> changed) {
    return new Value(type, text, fields, changed, expiresAt);
  }

  Value expiringAt(long time) {
    return new Value(type, text, fields, scores, time);
  }
}
