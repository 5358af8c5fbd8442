// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.durability;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The reply to {@code INFO}. A managed service may omit any field. */
record InfoReply(String text) {

  private static final Pattern NUMBER = Pattern.compile("\\d{1,18}");

  @Nullable String field(String name) {
    int start = text.indexOf("\n" + name + ":");
    if (start < 0) {
      return null;
    }
    int end = text.indexOf('\n', start + 1);
    return text.substring(start + name.length() + 2, end < 0 ? text.length() : end).strip();
  }

  long number(String name, long ifMissing) {
    return parse(field(name), ifMissing);
  }

  static long parse(@Nullable Object value, long otherwise) {
    String digits = String.valueOf(value);
    return NUMBER.matcher(digits).matches() ? Long.parseLong(digits) : otherwise;
  }
}
