// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.LOCKED;
import static io.monolock.benchmarks.contender.Contenders.LOCKED_BLOCKING;
import static io.monolock.benchmarks.contender.Contenders.REDISSON;
import static io.monolock.benchmarks.contender.Contenders.REDISSON_BLOCKING;
import static io.monolock.benchmarks.contender.Contenders.WITH_LOCK;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import java.time.Duration;
import java.util.List;

/** The cost of a {@code @Locked} call on a free key, beside direct calls and Redisson. */
final class AnnotationCost implements Scenario {

  private static final String CALLERS = "Free keys, 16 callers";

  @Override
  public void run(Bench bench) {
    List<Client> clients =
        bench.clients(
            bench.server().uri(), WITH_LOCK, LOCKED, REDISSON, LOCKED_BLOCKING, REDISSON_BLOCKING);
    bench.warmUpAndMeasure(clients, CALLERS, Duration.ofSeconds(5), Workloads.FREE_KEYS, 16);
  }

  @Override
  public Section present(Results results) {
    return new Section(
        List.of(),
        List.of(results.table(CALLERS, Metric.RATE, Metric.CLIENT_CPU, Metric.COMMANDS)));
  }
}
