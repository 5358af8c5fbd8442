// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.client.Workloads;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import io.monolock.test.RedisServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs a client in a separate process. All other tests run their clients in the test's JVM. */
class ProcessChannelTest {

  @Test
  @Tag("thorough")
  void clientProcessExecutesCommands() {
    try (RedisServer server = RedisServer.start();
        ClientChannel channel = new ProcessChannel(Contenders.RAW, server.uri())) {
      Client client = new Client(Contenders.RAW, channel);
      client.awaitReady();
      client.start(Workloads.FREE_KEYS, 64);
      client.begin();
      // Enough commands to register in the CPU time, whose resolution is 10 ms.
      while (commandsOf(server) < 50_000) {
        Thread.onSpinWait();
      }
      client.end();
      Sample sample = client.sample();
      client.stop();
      assertThat(sample.get(Metric.FAILURES)).isZero();
      assertThat(sample.get(Metric.CLIENT_CORES)).isPositive();
    }
  }

  private static long commandsOf(RedisServer server) {
    return ("" + server.command("INFO", "stats"))
        .lines()
        .filter(line -> line.startsWith("total_commands_processed:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .findFirst()
        .orElseThrow();
  }
}
