// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.util.StringUtils;

/** The {@code monolock.*} property names. A test compares them with the generated metadata. */
final class PropertyNames {

  static final List<String> CURRENT =
      List.of(
          "monolock.ttl",
          "monolock.wait-at-most",
          "monolock.wait-for-store",
          "monolock.retry.min-backoff",
          "monolock.retry.max-backoff",
          "monolock.retry.jitter",
          "monolock.auto-refresh",
          "monolock.max-hold",
          "monolock.fenced",
          "monolock.metadata",
          "monolock.hold-at-least",
          "monolock.finish-on-cancel",
          "monolock.hold-until-commit",
          "monolock.fair",
          "monolock.command-timeout",
          "monolock.close-timeout",
          "monolock.turn",
          "monolock.approximate-permit-order",
          "monolock.max-waiters",
          "monolock.max-awaited-key-sets",
          "monolock.max-request-bytes",
          "monolock.key-prefix",
          "monolock.hash-tag-auxiliary-keys",
          "monolock.park-attempts",
          "monolock.replicas.count",
          "monolock.replicas.timeout",
          "monolock.store",
          "monolock.redis.url",
          "monolock.redis.username",
          "monolock.redis.password",
          "monolock.redis.database",
          "monolock.redis.client-name",
          "monolock.redis.connect-timeout",
          "monolock.redis.ssl.enabled",
          "monolock.redis.ssl.bundle",
          "monolock.redis.sentinel.username",
          "monolock.redis.sentinel.password",
          "monolock.metrics.enabled",
          "monolock.web.enabled",
          "monolock.web.not-acquired-status",
          "monolock.web.show-keys",
          "monolock.web.cancel-on-write-error",
          "monolock.endpoint.force-release-enabled");

  /** Each deprecated name with its remaining effect. */
  static final Map<String, String> DEPRECATED =
      Map.of(
          "monolock.hand-overs", "0 means a turn of 0s, and other values have no effect",
          "monolock.hand-over-time", "its value is used as the turn",
          "monolock.step-back", "it has no effect");

  /** Spring Data Redis has properties for these parts of {@code monolock.redis.url}. */
  private static final Pattern PART_OF_URL =
      Pattern.compile(".*\\.(host|port|sentinel\\.(master|nodes).*)");

  /** A missing letter costs 1, so that an abbreviation such as "db" finds "database". */
  private static final int WRONG_LETTER_COST = 4;

  private PropertyNames() {}

  static Stream<String> all() {
    return Stream.concat(CURRENT.stream(), DEPRECATED.keySet().stream());
  }

  /** Returns the most similar name. The last element counts extra, to find misplaced properties. */
  static String nearest(String unknown) {
    if (PART_OF_URL.matcher(unknown).matches()) {
      return "monolock.redis.url";
    }
    return Collections.min(
        CURRENT,
        Comparator.comparingInt(
            name ->
                distance(letters(unknown), letters(name))
                    + 2 * distance(lastElement(unknown), lastElement(name))));
  }

  /** Returns the property that has the given name as an entry of a map or list, if any. */
  static Optional<String> enclosing(String unknown) {
    ConfigurationPropertyName name = ConfigurationPropertyName.adapt(unknown, '.');
    return all().filter(known -> ConfigurationPropertyName.of(known).isAncestorOf(name)).findAny();
  }

  /** Returns the known names that differ from the given one only in dots and dashes. */
  static Stream<String> spelledLike(String name) {
    return all().filter(known -> letters(known).equals(letters(name)));
  }

  private static String letters(String name) {
    return name.replace(".", "").replace("-", "");
  }

  private static String lastElement(String name) {
    return letters(StringUtils.unqualify(name));
  }

  /** Computes a weighted edit distance. */
  private static int distance(String typed, String name) {
    int[] previous = IntStream.rangeClosed(0, name.length()).toArray();
    for (int i = 0; i < typed.length(); i++) {
      int[] row = new int[previous.length];
      row[0] = previous[0] + WRONG_LETTER_COST;
      for (int j = 0; j < name.length(); j++) {
        int replaced = previous[j] + (typed.charAt(i) == name.charAt(j) ? 0 : WRONG_LETTER_COST);
        row[j + 1] = Math.min(replaced, Math.min(row[j] + 1, previous[j + 1] + WRONG_LETTER_COST));
      }
      previous = row;
    }
    return previous[name.length()];
  }
}
