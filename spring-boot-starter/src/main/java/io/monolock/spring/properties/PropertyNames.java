// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;

/** The {@code monolock.*} property names. A test compares them with the generated metadata. */
public final class PropertyNames {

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
          "monolock.allow-eviction",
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
          "monolock.web.finish-on-disconnect",
          "monolock.endpoint.force-release-enabled");

  /** Each deprecated name with its remaining effect. */
  public static final Map<String, String> DEPRECATED =
      Map.of(
          "monolock.hand-overs", "0 means a turn of 0s, and other values have no effect",
          "monolock.hand-over-time", "its value is used as the turn",
          "monolock.step-back", "it has no effect");

  /** Wrong names that are plausible guesses rather than misspellings. */
  private static final Map<String, String> MISTAKEN =
      Map.ofEntries(
          Map.entry("monolock.prefix", "monolock.key-prefix"),
          Map.entry("monolock.redis.key-prefix", "monolock.key-prefix"),
          Map.entry("monolock.redis.connection-timeout", "monolock.redis.connect-timeout"),
          Map.entry("monolock.redis.user", "monolock.redis.username"),
          Map.entry("monolock.redis.db", "monolock.redis.database"),
          Map.entry("monolock.redis.ttl", "monolock.ttl"),
          Map.entry("monolock.replicas", "monolock.replicas.count"),
          Map.entry("monolock.url", "monolock.redis.url"),
          Map.entry("monolock.wait", "monolock.wait-at-most"));

  /** Spring Data Redis has properties for these parts of {@code monolock.redis.url}. */
  private static final Pattern PART_OF_URL =
      Pattern.compile("monolock\\.redis\\.(host|port|sentinel\\.(master|nodes(\\W.*)?))");

  /** In a shorter name, two typos often make another word, as in min-hold and max-hold. */
  private static final int MIN_LENGTH_FOR_TWO_TYPOS = "monolock".length() + 11;

  private PropertyNames() {}

  public static Stream<String> all() {
    return Stream.concat(CURRENT.stream(), DEPRECATED.keySet().stream());
  }

  /** Returns the name that was probably meant, if it is a known mistake or a near misspelling. */
  static Optional<String> suggestion(String unknown) {
    if (PART_OF_URL.matcher(unknown).matches()) {
      return Optional.of("monolock.redis.url");
    }
    String typed = letters(unknown);
    String nearest =
        Collections.min(CURRENT, Comparator.comparingInt(name -> typos(typed, letters(name))));
    int tolerated = typed.length() < MIN_LENGTH_FOR_TWO_TYPOS ? 1 : 2;
    return typos(typed, letters(nearest)) <= tolerated
        ? Optional.of(nearest)
        : MISTAKEN.keySet().stream()
            .filter(name -> letters(name).equals(typed))
            .findAny()
            .map(MISTAKEN::get);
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

  /** Returns the edit distance, in which swapping two adjacent letters is one edit. */
  private static int typos(String typed, String name) {
    int[][] edits = new int[typed.length() + 1][name.length() + 1];
    for (int i = 0; i <= typed.length(); i++) {
      for (int j = 0; j <= name.length(); j++) {
        if (i == 0 || j == 0) {
          edits[i][j] = i + j;
          continue;
        }
        int replaced = edits[i - 1][j - 1] + (typed.charAt(i - 1) == name.charAt(j - 1) ? 0 : 1);
        edits[i][j] = Math.min(replaced, Math.min(edits[i - 1][j], edits[i][j - 1]) + 1);
        if (i > 1
            && j > 1
            && typed.charAt(i - 1) == name.charAt(j - 2)
            && typed.charAt(i - 2) == name.charAt(j - 1)) {
          edits[i][j] = Math.min(edits[i][j], edits[i - 2][j - 2] + 1);
        }
      }
    }
    return edits[typed.length()][name.length()];
  }
}
