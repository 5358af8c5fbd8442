// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.simulation.redis.LuaAvailable;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** The command line, as it is used. */
@ExtendWith(LuaAvailable.class)
class SimulationTest {

  /** A fault that is found soon. */
  private static final String PLANTED = "EXTENDED_AFTER_RELEASE";

  private static final int SHORT = 60;
  private static final int LONG = SHORT + 500;

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... args) {
    CommandLine commandLine = Simulation.commandLine();
    commandLine.setOut(new PrintWriter(out));
    commandLine.setErr(new PrintWriter(err));
    return commandLine.execute(args);
  }

  private void keepsEveryPromise(long from, long to) {
    int exitCode = run("--seeds", from + ".." + to, "--threads", "1");
    System.out.println(out);
    assertThat(exitCode).as("%s%s", out, err).isZero();
  }

  /** And the deployments are as large as they are to be. */
  @Test
  void everyPromiseIsKept() {
    keepsEveryPromise(1, SHORT);
    assertThat(out.toString())
        .containsPattern("in the median [5-9]\\d\\d commands and [5-9] faults");
  }

  @Test
  @Tag("thorough")
  void everyPromiseIsKeptInMoreScenarios() {
    keepsEveryPromise(SHORT + 1, LONG);
  }

  @ParameterizedTest
  @MethodSource("io.monolock.simulation.Catalog#pinnedSeeds")
  @Tag("thorough")
  void guaranteesHoldInRareScenarios(long seed) {
    keepsEveryPromise(seed, seed);
  }

  @Test
  @Tag("thorough")
  void knownFailuresStillOccur() {
    KnownFailures.seedsBySignature()
        .forEach(
            (signature, seed) ->
                assertThat(SimulationRun.run(Plan.of(seed), false, any -> true, Plant.NONE).seen())
                    .as("Seed %d; remove the line if the defect is fixed", seed)
                    .contains(signature));
  }

  /** The same commands and events on every JVM: this number changes only with the library. */
  @Test
  void seedsRepeat() {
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
  void storiesAreCutDownAndRepeat() {
    String seed = firstBroken();
    out.getBuffer().setLength(0);
    assertThat(run("--replay", seed, "--plant", PLANTED)).isEqualTo(Simulation.BROKEN);
    String story = out.toString();
    assertThat(story).contains("BROKEN OwnerOnly", "EXTEND [key");
    assertThat(story.lines().filter(line -> line.startsWith("Work[")).count()).isLessThan(4);

    out.getBuffer().setLength(0);
    run("--replay", seed, "--plant", PLANTED);
    assertThat(out.toString()).isEqualTo(story);
  }

  private String firstBroken() {
    assertThat(run("--seeds", "1..6", "--plant", PLANTED)).isEqualTo(Simulation.BROKEN);
    return out.toString()
        .replaceAll("(?s).*BROKEN in \\d+ seeds?, first in (\\d+): OwnerOnly.*", "$1");
  }

  @Test
  void whatIsNotBrokenIsToldInFull() {
    assertThat(run("--replay", "2")).isZero();
    assertThat(out.toString()).contains("ACQUIRE [key", "No promise was broken.");
  }

  @Test
  void zeroThreadsAreRefused() {
    assertThat(run("--threads", "0")).isEqualTo(CommandLine.ExitCode.USAGE);
    assertThat(err.toString()).contains("--threads must be at least 1, was 0");
  }

  @ParameterizedTest
  @ValueSource(strings = {"many", "1..", "5..x", "7..3"})
  void wrongRangesAreRefused(String seeds) {
    assertThat(run("--seeds", seeds)).isEqualTo(CommandLine.ExitCode.USAGE);
    assertThat(err.toString()).contains("--seeds must be", seeds);
  }
}
