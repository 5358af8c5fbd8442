// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.time.Duration;
import java.util.List;
import java.util.Objects;

/** Prepares a snapshot that a server loads slowly at its next start, while still replying. */
final class SlowLoading {

  private static final int KEYS = 200;
  private static final int KEY_SIZE = 1 << 10;
  // before version 7, a loading Redis serves clients only every 2 MiB, which is not configurable
  private static final int OLD_KEYS = 10;
  private static final int OLD_KEY_SIZE = 2 << 20;
  private static final Duration MIN_LOADING_TIME = Duration.ofMillis(20);

  private static final String FILL_SCRIPT =
      "redis.call('SELECT', 15) for i = 1, ARGV[1] do "
          + "redis.call('SET', 'monolock-slow-loading:' .. i, string.rep('x', ARGV[2])) end";

  private SlowLoading() {}

  /** Saves a snapshot and returns the settings that make loading it take at least that long. */
  static List<String> prepare(RedisServer server, Duration time) {
    if (time.compareTo(MIN_LOADING_TIME) < 0) {
      throw new IllegalArgumentException("time must be 20 ms or more, was " + time);
    }
    if (!Objects.equals(
        server.command("CONFIG", "GET", "appendonly"), List.of("appendonly", "no"))) {
      throw new IllegalStateException(
          "A persistent server does not support slow loading; start it without persistent()");
    }
    // compressed keys would fit into one loading step, and Redis replies only between steps
    server.configure("rdbcompression", "no");
    boolean isOld = server.version().matches("[0-6]\\..*");
    int keys = isOld ? OLD_KEYS : KEYS;
    server.command("EVAL", FILL_SCRIPT, "0", "" + keys, "" + (isOld ? OLD_KEY_SIZE : KEY_SIZE));
    server.command("SAVE");
    String delay = "key-load-delay " + (time.toNanos() / 1_000 / keys + 1);
    return isOld
        ? List.of(delay)
        : List.of(delay, "loading-process-events-interval-bytes " + KEY_SIZE);
  }
}
