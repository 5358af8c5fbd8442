// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.jmh;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collection;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.ChainedOptionsBuilder;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import org.openjdk.jmh.runner.options.TimeValue;
import org.openjdk.jmh.runner.options.VerboseMode;

/** A short run in the test's JVM, which checks the report and not the speed. */
@Tag("thorough")
@Tag("full")
class JmhRunTest {

  private static Collection<RunResult> runOnce(ChainedOptionsBuilder benchmarks)
      throws RunnerException {
    return JmhRun.run(
        benchmarks
            .forks(0)
            .warmupIterations(0)
            .measurementIterations(1)
            .measurementTime(TimeValue.milliseconds(100))
            .verbosity(VerboseMode.SILENT)
            .build());
  }

  @Test
  void coroutineWorkloadsRunWithAndWithoutLock() throws RunnerException {
    assertThat(runOnce(new OptionsBuilder().include(CoroutineBenchmark.class.getSimpleName())))
        .hasSize(4)
        .allSatisfy(result -> assertThat(result.getPrimaryResult().getScore()).isPositive());
  }

  @Test
  void reportIncludesServerAndClientResourceUsage() throws RunnerException {
    ChainedOptionsBuilder benchmarks =
        new OptionsBuilder()
            .include(FreeKeyBenchmark.class.getSimpleName())
            .include(HotKeyBenchmark.class.getSimpleName())
            .param("contender", "ACQUIRE", "REDISSON")
            .param("inFlight", "64")
            .param("keys", "1")
            .param("waiters", "64");
    Collection<RunResult> results = runOnce(benchmarks);
    assertThat(results).hasSize(4);
    assertThat(results)
        .allSatisfy(
            result ->
                assertThat(result.getSecondaryResults())
                    .containsKeys("SERVER_CPU", "CLIENT_CPU", "COMMANDS", "BYTES"));
  }
}
