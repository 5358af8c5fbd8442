// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.properties;

import static io.monolock.spring.properties.PropertyNames.letters;

import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Guesses which property an unknown name was meant to be. */
final class Suggestions {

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

  private Suggestions() {}

  /** Returns the name that was probably meant, if it is a known mistake or a near misspelling. */
  static Optional<String> forName(String unknown, List<String> known) {
    if (PART_OF_URL.matcher(unknown).matches()) {
      return Optional.of("monolock.redis.url");
    }
    String typed = letters(unknown);
    String nearest =
        Collections.min(known, Comparator.comparingInt(name -> typos(typed, letters(name))));
    int tolerated = typed.length() < MIN_LENGTH_FOR_TWO_TYPOS ? 1 : 2;
    return typos(typed, letters(nearest)) <= tolerated
        ? Optional.of(nearest)
        : MISTAKEN.keySet().stream()
            .filter(name -> letters(name).equals(typed))
            .findAny()
            .map(MISTAKEN::get);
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
