// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal;

import java.util.Collection;
import java.util.Locale;

/** Makes users' text safe for messages and logs. */
public final class Text {

  /** Bounds the length of messages that list keys. */
  private static final int MOST_SHOWN = 16;

  private static final int LONGEST_SHOWN = 256;

  private Text() {}

  /**
   * Shortens text without splitting a surrogate pair.
   *
   * @param text any text
   * @param longest the number of chars to keep at most, 1 or more
   * @return the text, or its start followed by three dots
   */
  public static String shortened(String text, int longest) {
    if (text.length() <= longest) {
      return text;
    }
    boolean splitsPair = Character.isHighSurrogate(text.charAt(longest - 1));
    return text.substring(0, splitsPair ? longest - 1 : longest) + "...";
  }

  /**
   * Formats keys for an exception or log message, showing at most 16 keys and 256 characters of
   * each.
   *
   * @param keys the keys, which need not be valid
   * @return a single line with control characters escaped
   */
  public static String shown(Collection<String> keys) {
    StringBuilder text = new StringBuilder("[");
    int left = MOST_SHOWN;
    for (String key : keys) {
      if (text.length() > 1) {
        text.append(", ");
      }
      if (left-- == 0) {
        text.append("and ").append(keys.size() - MOST_SHOWN).append(" more");
        break;
      }
      text.append(shortened(key, LONGEST_SHOWN));
    }
    return escaped(text.append(']').toString());
  }

  /**
   * Escapes line breaks and other control and formatting characters in Java syntax, so that text is
   * safe to log.
   *
   * @param text any text
   * @return the text on a single line
   */
  public static String escaped(String text) {
    if (text.chars().noneMatch(Text::isControl)) {
      return text;
    }
    StringBuilder escaped = new StringBuilder();
    text.chars()
        .forEach(
            c -> {
              if (c == '\n') {
                escaped.append("\\n");
              } else if (isControl(c)) {
                escaped.append(String.format(Locale.ROOT, "\\u%04x", c));
              } else {
                escaped.append((char) c);
              }
            });
    return escaped.toString();
  }

  private static boolean isControl(int c) {
    return switch (Character.getType(c)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR ->
          true;
      default -> false;
    };
  }
}
