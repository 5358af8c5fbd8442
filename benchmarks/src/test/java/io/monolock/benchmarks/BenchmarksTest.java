// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.report.PerformancePage;
import io.monolock.test.CommandLineProgram;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Short runs of the program, which check its output and not the speed. */
class BenchmarksTest {

  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  @TempDir Path folder;

  private int run(String... options) {
    CommandLine commandLine = Benchmarks.commandLine();
    commandLine.setOut(new PrintWriter(out, true));
    commandLine.setErr(new PrintWriter(err, true));
    return commandLine.execute(options);
  }

  private String results() throws IOException {
    return Files.readString(folder.resolve(PerformancePage.PAGE));
  }

  @Test
  @Tag("thorough")
  @Tag("full")
  void allScenariosRunAndAreReported() throws Exception {
    assertThat(run("--quick", "--out=" + folder)).as("%s%s", out, err).isZero();
    assertThat(results())
        .doesNotContain("Not measured", "unknown version")
        .contains(
            "| 2 of 20 keys, 4 x 16 |",
            "| fenced, 16 x 1 |",
            "| free keys, 1 x 16 |",
            "| @Locked, reactive |",
            "| @Locked, blocking |",
            "| Redisson, blocking |",
            "| Monolock shared |",
            "| Monolock permit |",
            "| Redisson permit |",
            "| Monolock, quorum of 3 |",
            "| All cores busy |");
    assertThat(names(charts(folder)))
        .containsExactly("contention.svg", "overhead.svg", "replica.svg");
  }

  @Test
  void onlySelectedScenarioAndRowsAreReported() throws Exception {
    assertThat(
            run(
                "--quick",
                "--only=contention",
                "--rows=fair_4x16",
                "--contenders=with_lock",
                "--out=" + folder))
        .as("%s%s", out, err)
        .isZero();
    assertThat(results()).contains("| fair, 4 x 16 |").doesNotContain("| fair, 16 x 1 |");
  }

  private static List<Path> charts(Path folder) throws IOException {
    try (Stream<Path> files = Files.list(folder.resolve(PerformancePage.CHARTS))) {
      return files.sorted().toList();
    }
  }

  private static List<String> names(List<Path> files) {
    return files.stream().map(file -> file.getFileName().toString()).toList();
  }

  @Test
  void committedPageAndChartsMatchCommittedResults() throws Exception {
    Path project = Benchmarks.project();
    Files.createDirectories(folder.resolve("benchmarks"));
    Files.copy(project.resolve(Benchmarks.RESULTS), folder.resolve(Benchmarks.RESULTS));
    assertThat(run("--report", "--out=" + folder)).as("%s%s", out, err).isZero();
    assertThat(results())
        .isEqualToNormalizingNewlines(Files.readString(project.resolve(PerformancePage.PAGE)));
    for (Path chart : charts(folder)) {
      assertThat(project.resolve(folder.relativize(chart))).hasSameTextualContentAs(chart);
    }
  }

  @Test
  void unknownScenarioIsRejected() {
    assertThat(run("--only=refresh,cold-key")).isEqualTo(CommandLineProgram.WRONG_OPTION);
    assertThat(err.toString()).contains("--only").contains("CONTENTION").contains("cold-key");
  }

  @Test
  void helpListsTheOptions() {
    assertThat(run("--help")).isZero();
    assertThat(out.toString())
        .contains("--only", "contention", "--contenders", "REDISSON", "--quick");
  }
}
