// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.ACQUIRE;
import static io.monolock.benchmarks.contender.Contenders.FAIR;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.contender.LockType;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Round;
import io.monolock.benchmarks.report.Section;
import java.time.Duration;
import java.util.List;
import java.util.Locale;

/** The load on Redis while many callers wait for a lock that is not released, or for a permit. */
final class IdleWaiters implements Scenario {

  private static final int WAITERS = 10_000;
  private static final int INSTANCES = 50;
  private static final int CALLERS_PER_INSTANCE = 8;

  /** Long enough for the default retry backoff to reach its maximum. */
  private static final Duration RAMP_UP = Duration.ofSeconds(3);

  /** Long enough for all clients to connect. */
  private static final Duration BACKLOG_RAMP_UP = Duration.ofSeconds(15);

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
    bench.closeClients();
    measureBacklog(bench);
  }

  private static void measureBacklog(Bench bench) {
    int instances = bench.settings().scaled(INSTANCES);
    String setting =
        instances
            + " x "
            + CALLERS_PER_INSTANCE
            + " callers for "
            + LockType.JOB_PERMIT.permits()
            + " permits";
    for (Contenders contender : List.of(Contenders.WITH_LOCK, Contenders.REDISSON)) {
      for (Client client : bench.clients(bench.server().uri(), contender)) {
        client.start(Workloads.BACKLOG, instances, CALLERS_PER_INSTANCE);
        bench.add(new Round(setting, contender, bench.sample(client, BACKLOG_RAMP_UP, WINDOW)));
        client.stop();
      }
      bench.closeClients(); // A cancelled Redisson call can keep querying Redis.
    }
  }

  @Override
  public Section present(Results results) {
    return Section.ofTables(results, Metric.COMMAND_RATE, Metric.SERVER_CORES);
  }
}
