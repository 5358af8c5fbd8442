// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import java.util.Locale;

/** The metrics, with their titles and the digits that are significant. */
public enum Metric {
  /** The length of the measurement window. */
  SECONDS("Window, s", 1),
  /** Operations in the window. */
  OPERATIONS("Operations", 0),
  /** Throughput. */
  RATE("Locks/s", 0),
  /** The share of the window in which the lock was held. */
  IN_USE("Lock in use, %", 0),
  /** The share of all operations that went to the instance with the fewest. */
  SMALLEST_SHARE("Smallest share, %", 1),
  /** Server CPU time per operation. */
  SERVER_CPU("Server CPU per lock, µs", 1),
  /** Client CPU time per operation. */
  CLIENT_CPU("Client CPU per lock, µs", 1),
  /** Redis commands per operation, including those inside scripts. */
  COMMANDS("Commands per lock", 1),
  /** Script calls per operation. */
  SCRIPTS("Scripts per lock", 1),
  /** Client allocation per operation. */
  BYTES("Allocation per lock, bytes", 0),
  /** The median latency. */
  P50("p50, µs", 0),
  /** The 99th percentile of the latency. */
  P99("p99, µs", 0),
  /** The highest latency. */
  MAX("Maximum, µs", 0),
  /** Pairs of waiters in which the later one got the lock first. */
  OVERTAKEN("Pairs out of FIFO order", 0),
  /** Acquisitions that overlapped a conflicting holder. */
  VIOLATIONS("Exclusion violations", 0),
  /** Operations that ended with an error. */
  FAILURES("Failures", 0),
  /** Redis commands per second, including those inside scripts. */
  COMMAND_RATE("Commands/s", 0),
  /** Server CPU load. */
  SERVER_CORES("Server CPU, cores", 3),
  /** Client CPU load. */
  CLIENT_CORES("Client CPU, cores", 3),
  /** The time that the client's JIT compiler was busy, as a share of the window. */
  COMPILING("Compiling, %", 0),
  /** Held locks or waiting callers. */
  HELD("Held or waiting", 0),
  /** Locks that were lost. */
  LOST("Lost locks", 0),
  /** Retained client heap per lock. */
  HEAP("Heap per lock, bytes", 0),
  /** Server memory per lock. */
  MEMORY("Server memory per lock, bytes", 0),
  /** The time from starting the client's JVM until it holds a lock. */
  FIRST_LOCK("Time to the first lock, ms", 0),
  /** The CPU time of the client since its JVM started. */
  TOTAL_CPU("Client CPU, ms", 0);

  private final String title;
  private final int digits;

  Metric(String title, int digits) {
    this.title = title;
    this.digits = digits;
  }

  /**
   * The title in tables.
   *
   * @return the name, with the unit if there is one
   */
  public String title() {
    return title;
  }

  int digits() {
    return digits;
  }

  /**
   * Writes a value.
   *
   * @param value the value
   * @return the text
   */
  public String format(double value) {
    return Double.isNaN(value) ? "" : String.format(Locale.ROOT, "%,." + digits + "f", value);
  }
}
