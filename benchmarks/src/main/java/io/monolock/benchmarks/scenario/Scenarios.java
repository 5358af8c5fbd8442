// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.Locale;

/** All scenarios, in the order of the performance page. */
public enum Scenarios {
  REPLICA,
  CONTENTION,
  ANNOTATION,
  OVERHEAD,
  REFRESH,
  WAITERS,
  TOPOLOGIES,
  STARTUP;

  private Scenario create() {
    return switch (this) {
      case REPLICA -> Contention.withReplica();
      case CONTENTION -> Contention.onOneServer();
      case ANNOTATION -> new AnnotationCost();
      case OVERHEAD -> new Overhead();
      case REFRESH -> new Refresh();
      case WAITERS -> new IdleWaiters();
      case TOPOLOGIES -> new Topologies();
      case STARTUP -> new Startup();
    };
  }

  /** Measures this scenario and prints each round. */
  public Results run(BenchmarkSettings settings, PrintWriter out) throws IOException {
    try (Bench bench = new Bench(settings, out)) {
      create().run(bench);
      return bench.results();
    }
  }

  /** Turns results of this scenario into tables and charts. */
  public Section present(Results results) {
    return create().present(results);
  }

  /** Returns the name on the command line, in the results file and on the page. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
