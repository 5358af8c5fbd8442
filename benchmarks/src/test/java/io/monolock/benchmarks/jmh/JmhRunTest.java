// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.jmh;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collection;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.RunnerException;
import org.openjdk.jmh.runner.options.Options;
import org.openjdk.jmh.runner.options.OptionsBuilder;
import org.openjdk.jmh.runner.options.TimeValue;
import org.openjdk.jmh.runner.options.VerboseMode;

/** A short run in the test's JVM, which checks the report and not the speed. */
@Tag("thorough")
@Tag("full")
class JmhRunTest {

  @Test
  void reportIncludesServerAndClientResourceUsage() throws RunnerException {
    Options options =
        new OptionsBuilder()
            .include(FreeKeyBenchmark.class.getSimpleName())
            .include(HotKeyBenchmark.class.getSimpleName())
            .param("contender", "ACQUIRE", "REDISSON")
            .param("inFlight", "64")
            .param("keys", "1")
            .param("waiters", "64")
            .forks(0)
            .warmupIterations(0)
            .measurementIterations(1)
            .measurementTime(TimeValue.milliseconds(100))
            .verbosity(VerboseMode.SILENT)
            .build();
    Collection<RunResult> results = JmhRun.run(options);
    assertThat(results).hasSize(4);
    assertThat(results)
        .allSatisfy(
            result ->
                assertThat(result.getSecondaryResults())
                    .containsKeys("SERVER_CPU", "CLIENT_CPU", "COMMANDS", "BYTES"));
  }
}
