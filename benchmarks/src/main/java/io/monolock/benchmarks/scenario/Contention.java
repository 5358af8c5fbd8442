// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.client.ContentionPattern.EXCLUSIVE_16X1;
import static io.monolock.benchmarks.client.ContentionPattern.EXCLUSIVE_4X16;
import static io.monolock.benchmarks.client.ContentionPattern.FAIR_16X1;
import static io.monolock.benchmarks.client.ContentionPattern.FREE_1X1;
import static io.monolock.benchmarks.client.ContentionPattern.FREE_1X16;
import static io.monolock.benchmarks.client.ContentionPattern.PERMITS_4X16;
import static io.monolock.benchmarks.contender.Contenders.PING;
import static io.monolock.benchmarks.contender.Contenders.REDISSON;
import static io.monolock.benchmarks.contender.Contenders.WITH_LOCK;

import io.monolock.benchmarks.client.ContentionPattern;
import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.report.BarChart;
import io.monolock.benchmarks.report.Estimate;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import io.monolock.benchmarks.report.Table;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.DoubleFunction;

/** Several instances contend for locks, with network latency and work under the lock. */
final class Contention implements Scenario {

  private static final Duration ONE_WAY_DELAY = Duration.ofNanos(500_000);
  private static final Duration INITIAL_WARM_UP = Duration.ofSeconds(9);
  private static final Duration WARM_UP_PER_ROW = Duration.ofSeconds(2);
  private static final Duration WINDOW = Duration.ofSeconds(5);
  private static final String ROUND_TRIP = "round trip";

  private final boolean hasReplica;
  private final Set<ContentionPattern> rows;

  private Contention(boolean hasReplica, Set<ContentionPattern> rows) {
    this.hasReplica = hasReplica;
    this.rows = rows;
  }

  static Contention onOneServer() {
    return new Contention(false, EnumSet.complementOf(EnumSet.of(FREE_1X1, FREE_1X16)));
  }

  /** Both libraries then wait for the replica by default. */
  static Contention withReplica() {
    return new Contention(
        true,
        EnumSet.of(FREE_1X1, FREE_1X16, EXCLUSIVE_4X16, EXCLUSIVE_16X1, FAIR_16X1, PERMITS_4X16));
  }

  @Override
  public void run(Bench bench) throws IOException {
    List<ContentionPattern> selected =
        rows.stream().filter(bench.settings().rows()::contains).toList();
    if (selected.isEmpty()) {
      return;
    }
    String replica = hasReplica ? "," + bench.startReplica().uri() : "";
    try (LatencyProxy proxy = new LatencyProxy(bench.server())) {
      List<Client> libraries = new ArrayList<>(bench.clients(proxy.uri(), WITH_LOCK));
      libraries.addAll(bench.clients(proxy.uri() + replica, REDISSON));
      // The measured load is too light to get the code compiled, so the warm-up runs at full speed.
      bench.warmUp(libraries, INITIAL_WARM_UP, Workloads.FREE_KEYS, 64);
      for (ContentionPattern row : selected) {
        bench.warmUp(libraries, WARM_UP_PER_ROW, Workloads.CONTENTION, row, Duration.ZERO);
      }
      proxy.addDelay(ONE_WAY_DELAY);
      for (ContentionPattern row : selected) {
        bench.warmUpUntilSteady(libraries, row.title(), Workloads.CONTENTION, row, row.holdTime());
        bench.measure(
            libraries, row.title(), rampUp(row), WINDOW, Workloads.CONTENTION, row, row.holdTime());
      }
      bench.measure(
          bench.clients(proxy.uri(), PING),
          ROUND_TRIP,
          Duration.ofMillis(500),
          Workloads.FREE_KEYS,
          1);
      bench.closeClients();
    }
  }

  /** In a mixed row nearly all callers start as readers, and waiting writers build up slowly. */
  private static Duration rampUp(ContentionPattern row) {
    return row == ContentionPattern.MOSTLY_READERS_4X16 ? Duration.ofSeconds(2) : Bench.RAMP_UP;
  }

  @Override
  public Section present(Results results) {
    Table table =
        new Table(
            List.of(
                "Instances x callers",
                "Throughput ratio",
                Metric.RATE.title(),
                Metric.IN_USE.title(),
                Metric.COMMANDS.title(),
                Metric.SERVER_CPU.title(),
                hasReplica ? "p50 wait, ms" : "p99 wait, ms",
                Metric.SMALLEST_SHARE.title()));
    List<BarChart.Bar> bars = new ArrayList<>();
    bars.add(new BarChart.Bar(REDISSON.title(), REDISSON, 1));
    for (String row : results.settings()) {
      if (row.equals(ROUND_TRIP)) {
        continue;
      }
      Estimate ratio = results.ratio(WITH_LOCK, REDISSON, row, Metric.RATE);
      bars.add(new BarChart.Bar(row, WITH_LOCK, ratio.median()));
      table.row(
          List.of(
              row,
              ratio.format(2),
              both(results, row, Metric.RATE),
              both(results, row, Metric.IN_USE),
              both(results, row, Metric.COMMANDS),
              both(results, row, Metric.SERVER_CPU, micros -> format("%,.0f", micros)),
              hasReplica
                  ? both(results, row, Metric.P50, micros -> format("%,.1f", micros / 1_000))
                  : both(results, row, Metric.P99, micros -> format("%,.0f", micros / 1_000)),
              both(results, row, Metric.SMALLEST_SHARE)));
    }
    String title =
        "Monolock's throughput relative to Redisson: 0.5 ms each way, held for 2 ms (permits 10 ms)";
    double roundTrip = results.median(PING, ROUND_TRIP, Metric.P50) / 1_000;
    return new Section(
        List.of(new BarChart(hasReplica ? "replica" : "contention", title, "%.1f", bars)),
        List.of(
            table.markdown(), format("A `PING` through the proxy took %.2f ms (p50).", roundTrip)));
  }

  private static String both(Results results, String row, Metric metric) {
    return both(results, row, metric, metric::format);
  }

  private static String both(
      Results results, String row, Metric metric, DoubleFunction<String> format) {
    return format.apply(results.median(WITH_LOCK, row, metric))
        + " / "
        + format.apply(results.median(REDISSON, row, metric));
  }

  private static String format(String format, double value) {
    return Double.isFinite(value) ? String.format(Locale.ROOT, format, value) : "";
  }
}
