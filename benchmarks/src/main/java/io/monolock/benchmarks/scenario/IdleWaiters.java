// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.ACQUIRE;
import static io.monolock.benchmarks.contender.Contenders.FAIR;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Round;
import io.monolock.benchmarks.report.Section;
import java.time.Duration;
import java.util.Locale;

/** The load on Redis while many callers wait for a lock that is not released. */
final class IdleWaiters implements Scenario {

  private static final int WAITERS = 10_000;

  /** Long enough for the default retry backoff to reach its maximum. */
  private static final Duration RAMP_UP = Duration.ofSeconds(3);

  private static final Duration WINDOW = Duration.ofSeconds(6);

  @Override
  public void run(Bench bench) {
    int waiters = bench.settings().scaled(WAITERS);
    String setting = String.format(Locale.ROOT, "%,d waiters", waiters);
    for (Client client : bench.clients(bench.server().uri(), ACQUIRE, FAIR)) {
      String key = "awaited:" + client.contender();
      bench.server().command("SET", key, "the-token-of-another-process", "EX", "3600");
      client.start(Workloads.WAIT, waiters, key);
      bench.add(new Round(setting, client.contender(), bench.sample(client, RAMP_UP, WINDOW)));
      client.stop();
    }
  }

  @Override
  public Section present(Results results) {
    return Section.ofTables(results, Metric.COMMAND_RATE);
  }
}
