// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.ACQUIRE;
import static io.monolock.benchmarks.contender.Contenders.FAIR;
import static io.monolock.benchmarks.contender.Contenders.FENCED;
import static io.monolock.benchmarks.contender.Contenders.IMMEDIATE;
import static io.monolock.benchmarks.contender.Contenders.PERMIT;
import static io.monolock.benchmarks.contender.Contenders.RAW;
import static io.monolock.benchmarks.contender.Contenders.REDISSON;
import static io.monolock.benchmarks.contender.Contenders.REDISSON_FAIR;
import static io.monolock.benchmarks.contender.Contenders.REDISSON_FENCED;
import static io.monolock.benchmarks.contender.Contenders.REDISSON_PERMIT;
import static io.monolock.benchmarks.contender.Contenders.REDISSON_READ;
import static io.monolock.benchmarks.contender.Contenders.SHARED;
import static io.monolock.benchmarks.contender.Contenders.WITH_LOCK;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.BarChart;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import java.time.Duration;
import java.util.List;

/** The cost of the library itself: one client on loopback, with zero hold time. */
final class Overhead implements Scenario {

  private static final String ONE_CALLER = "Free key, 1 caller";
  private static final String FREE_KEYS = "Free keys, 512 callers";
  private static final String HOT_KEY = "Hot key, 64 callers";
  private static final String CROWDED_KEY = "Hot key, 1,024 callers";
  private static final Duration WINDOW = Duration.ofSeconds(5);

  @Override
  public void run(Bench bench) {
    List<Client> all =
        bench.clients(
            bench.server().uri(),
            RAW,
            ACQUIRE,
            WITH_LOCK,
            IMMEDIATE,
            REDISSON,
            FENCED,
            REDISSON_FENCED,
            FAIR,
            REDISSON_FAIR,
            SHARED,
            REDISSON_READ,
            PERMIT,
            REDISSON_PERMIT);
    bench.warmUpAndMeasure(
        all.stream().filter(client -> client.contender() != IMMEDIATE).toList(),
        FREE_KEYS,
        WINDOW,
        Workloads.FREE_KEYS,
        512);
    bench.warmUpAndMeasure(
        only(all, RAW, ACQUIRE, WITH_LOCK, IMMEDIATE, REDISSON),
        ONE_CALLER,
        WINDOW,
        Workloads.FREE_KEYS,
        1);
    bench.warmUpAndMeasure(
        only(all, ACQUIRE, FENCED, REDISSON), HOT_KEY, WINDOW, Workloads.HOT_KEY, 64);
    bench.warmUpAndMeasure(only(all, ACQUIRE), CROWDED_KEY, WINDOW, Workloads.HOT_KEY, 1_024);
  }

  private static List<Client> only(List<Client> clients, Contenders... contenders) {
    return clients.stream()
        .filter(client -> List.of(contenders).contains(client.contender()))
        .toList();
  }

  @Override
  public Section present(Results results) {
    List<BarChart.Bar> bars =
        results.contenders(FREE_KEYS).stream()
            .map(
                contender ->
                    new BarChart.Bar(
                        contender.title(),
                        contender,
                        results.median(contender, FREE_KEYS, Metric.RATE)))
            .toList();
    return new Section(
        List.of(
            new BarChart(
                "overhead",
                "Locks per second on free keys: overhead only (loopback, zero hold time, 512 callers)",
                "%,.0f",
                bars)),
        List.of(
            results.table(
                FREE_KEYS,
                Metric.RATE,
                Metric.CLIENT_CPU,
                Metric.SERVER_CPU,
                Metric.COMMANDS,
                Metric.BYTES),
            results.table(ONE_CALLER, Metric.P50, Metric.P99),
            results.table(HOT_KEY, Metric.RATE, Metric.COMMANDS, Metric.P99, Metric.OVERTAKEN),
            results.table(
                CROWDED_KEY, Metric.RATE, Metric.COMMANDS, Metric.P99, Metric.OVERTAKEN)));
  }
}
