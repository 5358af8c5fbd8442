// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.simulation.redis.LuaAvailable;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Runs the simulation through its command line. */
@ExtendWith(LuaAvailable.class)
class SimulationTest {

  /** A bug that the first few seeds expose. */
  private static final String INJECTED_BUG = "EXTENDED_AFTER_RELEASE";

  private static final int LAST_QUICK_SEED = 60;
  private static final int LAST_THOROUGH_SEED = LAST_QUICK_SEED + 500;

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... args) {
    CommandLine commandLine = Simulation.commandLine();
    commandLine.setOut(new PrintWriter(out));
    commandLine.setErr(new PrintWriter(err));
    return commandLine.execute(args);
  }

  private void assertNoViolation(long from, long to) {
    int exitCode = run("--seeds", from + ".." + to, "--threads", "1");
    System.out.println(out);
    assertThat(exitCode).as("%s%s", out, err).isZero();
  }

  /** The medians show that the scenarios have their intended size. */
  @Test
  @Tag("thorough")
  void invariantsHoldInFirstSeeds() {
    assertNoViolation(1, LAST_QUICK_SEED);
    assertThat(out.toString())
        .containsPattern("median of the random scenarios: [5-9]\\d\\d commands and [5-9] faults");
  }

  @Test
  @Tag("thorough")
  void invariantsHoldInFurtherSeeds() {
    assertNoViolation(LAST_QUICK_SEED + 1, LAST_THOROUGH_SEED);
  }

  @ParameterizedTest
  @MethodSource("io.monolock.simulation.Catalog#pinnedSeeds")
  @Tag("thorough")
  void invariantsHoldInRegressionSeeds(long seed) {
    // A known failure excuses only its own seed, so that it cannot hide a regression.
    Map<String, Long> known = KnownFailures.seedsBySignature();
    Predicate<String> tolerated = signature -> Objects.equals(known.get(signature), seed);
    assertThat(SimulationRun.run(Plan.of(seed), false, tolerated, InjectedBug.NONE).violation())
        .isNull();
  }

  @ParameterizedTest
  @EnumSource
  @Tag("thorough")
  void heldLocksSurviveAFlood(Flood flood) {
    for (long seed = 1; seed <= 4; seed++) {
      Plan plan = flood.plan(seed, Catalog.of(seed), new SeededRandom(seed));
      assertThat(SimulationRun.run(plan, false, any -> false, InjectedBug.NONE).violation())
          .isNull();
    }
  }

  @Test
  @Tag("thorough")
  void knownFailuresStillOccur() {
    KnownFailures.seedsBySignature()
        .forEach(
            (signature, seed) ->
                assertThat(
                        SimulationRun.run(Plan.of(seed), false, any -> true, InjectedBug.NONE)
                            .toleratedSignatures())
                    .as("Seed %d; remove the line if the defect is fixed", seed)
                    .contains(signature));
  }

  /** The fingerprint covers commands and events. It changes only with the library, not the JVM. */
  @Test
  @Tag("thorough")
  void fingerprintIsIndependentOfThreadCount() {
    run("--seeds", "1..8", "--threads", "1");
    String first = fingerprint();
    out.getBuffer().setLength(0);
    run("--seeds", "1..8", "--threads", "3");
    assertThat(fingerprint()).isEqualTo(first);
  }

  private String fingerprint() {
    return out.toString()
        .lines()
        .filter(line -> line.startsWith("fingerprint"))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void replayOfViolationIsMinimizedAndRepeatable() {
    String seed = firstFailingSeed();
    out.getBuffer().setLength(0);
    assertThat(run("--replay", seed, "--plant", INJECTED_BUG)).isEqualTo(Simulation.VIOLATED);
    String trace = out.toString();
    assertThat(trace).contains("VIOLATED NoExtensionAfterEnd", "EXTEND [key");
    assertThat(trace.lines().filter(line -> line.startsWith("Work[")).count()).isLessThan(4);

    out.getBuffer().setLength(0);
    run("--replay", seed, "--plant", INJECTED_BUG);
    assertThat(out.toString()).isEqualTo(trace);
  }

  private String firstFailingSeed() {
    assertThat(run("--seeds", "1..6", "--plant", INJECTED_BUG)).isEqualTo(Simulation.VIOLATED);
    return out.toString()
        .replaceAll("(?s).*VIOLATED in \\d+ seeds?, first in (\\d+): NoExtensionAfterEnd.*", "$1");
  }

  @Test
  void replayOfPassingSeedPrintsTrace() {
    assertThat(run("--replay", "2")).isZero();
    assertThat(out.toString()).contains("ACQUIRE [key", "No invariant was violated.");
  }

  @Test
  void zeroThreadsAreRejected() {
    assertThat(run("--threads", "0")).isEqualTo(CommandLine.ExitCode.USAGE);
    assertThat(err.toString()).contains("--threads must be at least 1, was 0");
  }

  @ParameterizedTest
  @ValueSource(strings = {"many", "1..", "5..x", "7..3"})
  void invalidSeedRangeIsRejected(String seeds) {
    assertThat(run("--seeds", seeds)).isEqualTo(CommandLine.ExitCode.USAGE);
    assertThat(err.toString()).contains("--seeds must be", seeds);
  }
}
