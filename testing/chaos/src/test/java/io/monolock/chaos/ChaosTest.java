// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.test.CommandLineProgram;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine;

/** Runs the program. {@code -Dchaos.seconds} sets the length of the long run, 60 by default. */
@Tag("thorough")
@Timeout(180) // The default would end LONG_RUN early.
class ChaosTest {

  private static final String SEED = System.getProperty("chaos.seed", "1");

  /** A run ends at the first violation, so only a slow machine needs this long. */
  private static final String LONG_RUN = "--seconds=150";

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... options) {
    CommandLine commandLine = Chaos.commandLine();
    commandLine.setOut(new PrintWriter(out, true));
    commandLine.setErr(new PrintWriter(err, true));
    return commandLine.execute(options);
  }

  @Test
  @Timeout(value = 100_000, threadMode = Timeout.ThreadMode.SAME_THREAD)
  void longRunViolatesNoGuarantee() {
    assertNoViolation("--seconds=" + System.getProperty("chaos.seconds", "60"));
    assertThat(out.toString()).contains("parked attempts granted", "crash with an attempt parked");
  }

  @Test
  void shortRunViolatesNoGuarantee() {
    assertNoViolation("--seconds=3");
  }

  private void assertNoViolation(String... options) {
    int exitCode =
        run(Stream.concat(Stream.of(options), Stream.of("--seed=" + SEED)).toArray(String[]::new));
    assertThat(exitCode).as("%s%s", out, err).isZero();
    assertThat(out.toString()).endsWith("No guarantee was violated.%n".formatted());
  }

  @Test
  @Tag("full")
  void deadlineCountedFromReplyIsDetected() {
    assertThat(run(LONG_RUN, "--break=deadline"))
        .as("%s%s", out, err)
        .isEqualTo(Chaos.VIOLATION_EXIT_CODE);
    assertThat(out.toString()).contains("Violated: " + Checker.EXCLUSION);
  }

  @Test
  @Tag("full")
  void releaseWithoutOwnerTokenIsDetected() {
    assertThat(run(LONG_RUN, "--break=token"))
        .as("%s%s", out, err)
        .isEqualTo(Chaos.VIOLATION_EXIT_CODE);
    assertThat(out.toString()).contains("Violated: " + Checker.EXCLUSION);
  }

  @ParameterizedTest
  @CsvSource({
    "mark, no two handles|fencing tokens",
    "limit, no more handles",
    "expiry, no two handles",
    "door, no caller that waits"
  })
  @Tag("full")
  void sharingAndQueueBugsAreDetected(String bug, String rules) {
    assertThat(run(LONG_RUN, "--break=" + bug))
        .as("%s%s", out, err)
        .isEqualTo(Chaos.VIOLATION_EXIT_CODE);
    assertThat(out.toString()).containsPattern("Violated: (" + rules + ")");
  }

  /** This bug only shows after all clients have closed. */
  @Test
  @Tag("full")
  void leakedQueueEntryIsDetected() {
    assertThat(run("--seconds=5", "--break=place"))
        .as("%s%s", out, err)
        .isEqualTo(Chaos.VIOLATION_EXIT_CODE);
    assertThat(out.toString()).contains("Violated: " + Checker.NO_LEAKED_KEYS, ":queue");
  }

  @Test
  void plannedSentinelFailoverViolatesNoGuarantee() {
    // This seed starts with the planned failover.
    assertThat(run("--seconds=15", "--topology=sentinel", "--seed=1"))
        .as("%s%s", out, err)
        .isZero();
    assertThat(out.toString()).contains("planned failover at default timers");
  }

  /** Longer runs are started manually. */
  @ParameterizedTest
  @EnumSource(
      value = ChaosTopology.class,
      names = {"STANDALONE", "SENTINEL"},
      mode = EnumSource.Mode.EXCLUDE)
  void replicatedClusterAndQuorumRunsViolateNoGuarantee(ChaosTopology topology) {
    assertNoViolation("--seconds=3", "--topology=" + topology);
  }

  @Test
  @Tag("full")
  void quorumMemberVotingAfterDataLossIsDetected() {
    assertThat(run(LONG_RUN, "--topology=quorum", "--wiped-votes"))
        .as("%s%s", out, err)
        .isEqualTo(Chaos.VIOLATION_EXIT_CODE);
    assertThat(out.toString()).contains("Violated: " + Checker.EXCLUSION);
  }

  @Test
  void wipedVotesOptionRequiresQuorumTopology() {
    assertThat(run("--wiped-votes")).isEqualTo(CommandLineProgram.WRONG_OPTION);
    assertThat(err.toString()).startsWith("--wiped-votes needs --topology quorum, was standalone");
  }

  @Test
  void unknownTopologyIsRejected() {
    assertThat(run("--topology=ring")).isEqualTo(CommandLineProgram.WRONG_OPTION);
    assertThat(err.toString()).contains("--topology").contains("STANDALONE");
  }

  @Test
  void outOfRangeOptionIsRejected() {
    assertThat(run("--clients=0")).isEqualTo(CommandLineProgram.WRONG_OPTION);
    assertThat(err.toString()).startsWith("--clients must be between 1 and 32, was 0");
  }

  @Test
  void helpListsTheOptions() {
    assertThat(run("--help")).isZero();
    assertThat(out.toString()).contains("--seconds", "--seed", "--break", "Exit codes:");
  }
}
