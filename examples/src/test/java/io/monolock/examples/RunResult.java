// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import java.io.PrintWriter;
import java.io.StringWriter;

/** The exit code and output of one run of the quickstart. */
record RunResult(int exitCode, String out, String err) {

  static RunResult of(String... args) {
    StringWriter out = new StringWriter();
    StringWriter err = new StringWriter();
    int exitCode =
        Quickstart.commandLine()
            .setOut(new PrintWriter(out))
            .setErr(new PrintWriter(err))
            .execute(args);
    return new RunResult(exitCode, out.toString(), err.toString());
  }
}
