// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static io.monolock.benchmarks.contender.Contenders.ACQUIRE;
import static io.monolock.benchmarks.contender.Contenders.CLUSTER;
import static io.monolock.benchmarks.contender.Contenders.QUORUM;
import static io.monolock.benchmarks.contender.Contenders.REPLICATED;
import static io.monolock.benchmarks.contender.Contenders.SENTINEL;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.Section;
import io.monolock.benchmarks.report.Table;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisMasters;
import io.monolock.test.RedisSentinels;
import io.monolock.test.ReplicaPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The cost of an uncontended lock on each topology, with all servers on this machine. */
final class Topologies implements Scenario {

  private static final String ONE_CALLER = "1 caller";
  private static final String MANY_CALLERS = "64 callers";
  private static final Duration WINDOW = Duration.ofSeconds(5);

  @Override
  public void run(Bench bench) {
    try (RedisSentinels sentinels = RedisSentinels.start();
        RedisCluster cluster = RedisCluster.start();
        ReplicaPair pair = ReplicaPair.start();
        RedisMasters members = RedisMasters.start(3)) {
      List<Client> clients = new ArrayList<>(bench.clients(bench.server().uri(), ACQUIRE));
      clients.addAll(bench.clients(sentinels.uri(), SENTINEL));
      clients.addAll(bench.clients(String.join(",", cluster.uris()), CLUSTER));
      clients.addAll(bench.clients(pair.primary().uri(), REPLICATED));
      clients.addAll(bench.clients(String.join(",", members.uris()), QUORUM));
      bench.warmUpAndMeasure(clients, MANY_CALLERS, WINDOW, Workloads.FREE_KEYS, 64);
      bench.warmUpAndMeasure(clients, ONE_CALLER, WINDOW, Workloads.FREE_KEYS, 1);
      bench.closeClients();
    }
  }

  @Override
  public Section present(Results results) {
    Table table =
        new Table(
            List.of(
                "Topology",
                "1 caller: p50, µs",
                "64 callers: locks/s",
                "64 callers: client CPU per lock, µs"));
    for (Contenders contender : results.contenders(ONE_CALLER)) {
      table.row(
          List.of(
              contender == ACQUIRE ? "Monolock, single server" : contender.title(),
              results.withSpread(contender, ONE_CALLER, Metric.P50),
              results.withSpread(contender, MANY_CALLERS, Metric.RATE),
              Metric.CLIENT_CPU.format(
                  results.median(contender, MANY_CALLERS, Metric.CLIENT_CPU))));
    }
    return new Section(List.of(), List.of(table.markdown()));
  }
}
