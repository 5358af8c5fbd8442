// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;

/** Captures this JVM's standard error stream until closed. */
public final class CapturedLog implements AutoCloseable {

  private final PrintStream originalErr = System.err;
  private final ByteArrayOutputStream written = new ByteArrayOutputStream();

  /** Starts capturing. */
  public CapturedLog() {
    System.setErr(new PrintStream(written, true, UTF_8));
  }

  /**
   * Returns the captured lines of one log level.
   *
   * @param level the level as slf4j-simple writes it, such as {@code WARN}
   * @return the lines so far
   */
  public List<String> lines(String level) {
    return written
        .toString(UTF_8)
        .lines()
        .filter(line -> line.contains(" " + level + " "))
        .toList();
  }

  @Override
  public void close() {
    System.setErr(originalErr);
  }
}
