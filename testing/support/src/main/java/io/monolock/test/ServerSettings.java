// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Tracks the settings that a test changed on a running server, and their original values. */
final class ServerSettings {

  /** Sends a command and waits for its reply. */
  interface Commands {
    @Nullable Object command(String... words);
  }

  private final Commands server;
  private final Map<String, String> originals = new LinkedHashMap<>();

  ServerSettings(Commands server) {
    this.server = server;
  }

  synchronized void change(String directive, String value) {
    String current = current(directive);
    server.command("CONFIG", "SET", directive, value);
    originals.putIfAbsent(directive, current);
  }

  synchronized void restore() {
    Set.copyOf(originals.keySet()).forEach(this::restore);
  }

  synchronized void restore(String directive) {
    String value = originals.get(directive);
    if (value != null) {
      server.command("CONFIG", "SET", directive, value);
      originals.remove(directive);
    }
  }

  /** Discards the tracked changes, because a restart restores the initial settings. */
  synchronized void forget() {
    originals.clear();
  }

  private String current(String directive) {
    Object reply = server.command("CONFIG", "GET", directive);
    if (reply instanceof List<?> pair && pair.size() == 2) {
      return String.valueOf(pair.get(1));
    }
    throw new IllegalArgumentException(
        "directive must be a Redis configuration parameter, was " + directive);
  }
}
