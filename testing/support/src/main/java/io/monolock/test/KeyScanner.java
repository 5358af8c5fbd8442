// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.List;

/** Lists the keys on a server, to detect leftovers and keys without a TTL. */
public final class KeyScanner {

  private static final long NO_TTL = -1;

  private final RedisServer server;

  private KeyScanner(RedisServer server) {
    this.server = server;
  }

  /**
   * Creates a scanner for database 0.
   *
   * @param server the server, which is queried on each call
   * @return the scanner
   */
  public static KeyScanner of(RedisServer server) {
    return new KeyScanner(server);
  }

  /**
   * Lists the keys that match a pattern.
   *
   * @param pattern a {@code KEYS} glob pattern, such as {@code lock:*}
   * @return their names, sorted
   */
  public List<String> matching(String pattern) {
    return server.command("KEYS", pattern) instanceof List<?> keys
        ? keys.stream().map(String::valueOf).sorted().toList()
        : List.of();
  }

  /**
   * Lists the matching keys that have no TTL.
   *
   * @param pattern a {@code KEYS} glob pattern, such as {@code lock:*}
   * @return their names, sorted
   */
  public List<String> withoutTtl(String pattern) {
    return matching(pattern).stream()
        .filter(key -> server.commandAsLong("PTTL", key) == NO_TTL)
        .toList();
  }
}
