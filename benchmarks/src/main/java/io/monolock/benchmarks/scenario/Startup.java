// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.RAW;
import static io.monolock.benchmarks.contender.Contenders.REDISSON;
import static io.monolock.benchmarks.contender.Contenders.WITH_LOCK;

import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Round;
import io.monolock.benchmarks.report.Sample;
import io.monolock.benchmarks.report.Section;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The time from starting a JVM until it holds its first lock. */
final class Startup implements Scenario {

  /** A start is short and varies more than a measurement window does. */
  private static final int STARTS_PER_ROUND = 3;

  @Override
  public void run(Bench bench) {
    measure(bench, "Idle machine");
    int cores = Runtime.getRuntime().availableProcessors();
    ExecutorService load = Executors.newFixedThreadPool(cores);
    try {
      for (int i = 0; i < cores; i++) {
        load.execute(Startup::spin);
      }
      measure(bench, "All cores busy");
    } finally {
      load.shutdownNow();
    }
  }

  private static void spin() {
    while (!Thread.currentThread().isInterrupted()) {
      Thread.onSpinWait();
    }
  }

  private static void measure(Bench bench, String setting) {
    int starts = bench.settings().quick() ? 1 : STARTS_PER_ROUND * bench.settings().rounds();
    for (int i = 0; i < starts; i++) {
      for (Contenders contender : List.of(RAW, WITH_LOCK, REDISSON)) {
        long startedAt = System.nanoTime();
        for (Client client : bench.clients(bench.server().uri(), contender)) {
          client.acquire("startup:" + startedAt);
          double millis = (System.nanoTime() - startedAt) / 1e6;
          Sample sample = client.totalCpu().with(Metric.FIRST_LOCK, millis);
          bench.add(new Round(setting, contender, sample));
        }
        bench.closeClients();
      }
    }
  }

  @Override
  public Section present(Results results) {
    return Section.ofTables(results, Metric.FIRST_LOCK, Metric.TOTAL_CPU);
  }
}
