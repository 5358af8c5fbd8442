// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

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
  private static final String PROPERTIES = "(?:\\.\\w+(?:\\(\\))?|\\[\\d+])*";

  /** The remains of an expression, or an unknown variable. */
  private static final Pattern SYNTAX = Pattern.compile("['\"()\\[\\]]|#[\\p{L}_]");

  static final String IN_GENERAL =
      "quote literal text and append parameters to it, as in keys = \"'order:' + #id\"";

  private KeyAdvice() {}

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
