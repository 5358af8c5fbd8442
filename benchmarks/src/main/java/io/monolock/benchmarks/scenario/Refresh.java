// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.REDISSON;
import static io.monolock.benchmarks.contender.Contenders.SHARED;
import static io.monolock.benchmarks.contender.Contenders.WITH_LOCK;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Round;
import io.monolock.benchmarks.report.Sample;
import io.monolock.benchmarks.report.Section;
import java.time.Duration;
import java.util.List;
import java.util.Locale;

/** The cost of holding many locks and refreshing them. */
final class Refresh implements Scenario {

  private static final int LOCKS = 100_000;
  private static final int READERS_PER_KEY = 100;

  /** Both libraries refresh every 10 s, and the compiler is busy for the first few periods. */
  private static final Duration WARM_UP = Duration.ofSeconds(42);

  /** Measuring the heap runs the garbage collector, which delays some refreshes. */
  private static final Duration SETTLING = Duration.ofSeconds(2);

  /**
   * Several refresh periods, because refreshes come in bursts. Redisson's period starts when a
   * burst has ended, so a window can contain one burst fewer than expected.
   */
  private static final Duration WINDOW = Duration.ofSeconds(60);

  @Override
  public void run(Bench bench) {
    int locks = bench.settings().scaled(LOCKS);
    for (Contenders contender : List.of(WITH_LOCK, SHARED, REDISSON)) {
      int keys = contender == SHARED ? locks / READERS_PER_KEY : locks;
      bench
          .clients(bench.server().uri(), contender)
          .forEach(client -> measure(bench, client, locks, keys));
      bench.closeClients();
      bench.server().command("FLUSHALL");
    }
  }

  private static void measure(Bench bench, Client client, int locks, int keys) {
    long memoryBefore = bench.usedMemory();
    client.start(Workloads.KEEP, locks, "refreshed:", keys);
    String setting = String.format(Locale.ROOT, "%,d locks", locks);
    for (int round = 0; round < bench.settings().rounds(); round++) {
      Sample sample = bench.sample(client, round == 0 ? WARM_UP : SETTLING, WINDOW);
      // Redisson does not signal a lost lock, so expired keys are counted as well.
      long expired = keys - bench.server().commandAsLong("DBSIZE");
      sample
          .with(Metric.LOST, Math.max(sample.get(Metric.LOST), (double) expired))
          .with(Metric.MEMORY, (double) (bench.usedMemory() - memoryBefore) / locks);
      bench.add(new Round(setting, client.contender(), sample));
    }
    if (bench.settings().quick()) {
      client.stop(); // otherwise the client's process is ended, which is faster
    }
  }

  @Override
  public Section present(Results results) {
    return Section.ofTables(
        results,
        Metric.CLIENT_CORES,
        Metric.SERVER_CORES,
        Metric.COMMAND_RATE,
        Metric.HEAP,
        Metric.MEMORY);
  }
}
