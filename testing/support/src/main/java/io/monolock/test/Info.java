// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.Objects;

/** Reads fields from the replies of commands such as {@code INFO}. */
final class Info {

  private Info() {}

  /** Returns the value of the reply's {@code field:value} line, or an empty string. */
  static String field(RedisServer server, String command, String field) {
    String prefix = field + ":";
    return Objects.requireNonNull(server.commandAsString(command.split(" ")))
        .lines()
        .filter(line -> line.startsWith(prefix))
        .map(line -> line.substring(prefix.length()))
        .findFirst()
        .orElse("");
  }
}
