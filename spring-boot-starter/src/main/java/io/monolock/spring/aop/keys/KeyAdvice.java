// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.keys;

import static java.util.stream.Collectors.joining;

import java.util.Collection;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Says how to write a key that is not a valid expression. Text that may refer to a parameter is
 * never offered as a literal, because all calls would then share one key.
 */
final class KeyAdvice {

  private static final String PLUS = "(?: *\\+ *)?";
  private static final String PROPERTIES = "(?:\\??\\.\\w+(?:\\(\\))?|\\[\\d+])*";

  /** The remains of an expression, an unknown variable, or a placeholder of a format. */
  private static final Pattern SYNTAX = Pattern.compile("['\"()\\[\\]]|#[\\p{L}_]|\\{\\d?}|%[sd]");

  static final String IN_GENERAL =
      "quote literal text and append parameters to it, as in keys = \"'order:' + #id\"";

  private KeyAdvice() {}

  /** A literal that quotes its text, but not its variables, is an expression in the wrong place. */
  static String forLiteral(String key, Collection<String> variables) {
    return key.contains("'") && key.contains("#") && key.matches("(?:[^']|'[^'#]*')*+")
        ? "write keys = \"" + key + "\""
        : of(key, variables);
  }

  static String of(String text, Collection<String> variables) {
    String name = variables.stream().map(Pattern::quote).collect(joining("|", "(?:", ")\\b"));
    String path = "(" + name + PROPERTIES + ")";
    // Matches #order.id, {order.id}, #{order.id} and #{#order.id}.
    Pattern reference =
        Pattern.compile(PLUS + "(?:#" + path + "|(?:#\\{#?|\\{)" + path + "})" + PLUS);
    String[] literals = reference.split(text, -1);
    if (Stream.of(literals).anyMatch(literal -> SYNTAX.matcher(literal).find())) {
      return IN_GENERAL;
    }
    if (literals.length == 1) {
      return Pattern.compile("\\b" + name).matcher(text).find()
          ? IN_GENERAL
          : "for a literal key, which all calls share, write key = \""
              + text
              + "\" or keys = \"'"
              + text
              + "'\"";
    }
    // The empty string between two adjacent references keeps numbers from being added.
    String expression = "'" + reference.matcher(text).replaceAll("' + #$1$2 + '") + "'";
    return "write keys = \"" + expression.replaceAll("^'' \\+ | \\+ ''$", "") + "\"";
  }
}
