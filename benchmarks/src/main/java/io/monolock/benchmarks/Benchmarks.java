// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks;

import io.monolock.benchmarks.client.ContentionPattern;
import io.monolock.benchmarks.contender.Contenders;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.PerformancePage;
import io.monolock.benchmarks.report.Results;
import io.monolock.benchmarks.report.ResultsFile;
import io.monolock.benchmarks.scenario.BenchmarkSettings;
import io.monolock.benchmarks.scenario.Scenarios;
import io.monolock.test.CommandLineProgram;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The command line: runs scenarios, stores their rounds and regenerates the performance page. */
@Command(
    name = "benchmarks",
    description = {
      "Compares Monolock with Redisson and raw Lettuce on Redis servers that it starts. Stores the rounds in "
          + Benchmarks.RESULTS
          + " and regenerates "
          + PerformancePage.PAGE
          + ".",
      ""
    },
    sortOptions = false,
    sortSynopsis = false)
public final class Benchmarks implements Callable<Integer> {

  static final String RESULTS = "benchmarks/results.tsv";
  private static final String TRIAL = "benchmarks/target/trial";

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "SCENARIO",
      description = "Scenarios to run (default: all): ${COMPLETION-CANDIDATES}.")
  private Set<Scenarios> scenarios = EnumSet.allOf(Scenarios.class);

  @Option(
      names = "--rows",
      split = ",",
      paramLabel = "ROW",
      description = "Contention rows to run (default: all): ${COMPLETION-CANDIDATES}.")
  private Set<ContentionPattern> rows = EnumSet.allOf(ContentionPattern.class);

  @Option(
      names = "--contenders",
      split = ",",
      paramLabel = "CONTENDER",
      description = "Contenders to measure (default: all): ${COMPLETION-CANDIDATES}.")
  private Set<Contenders> contenders = EnumSet.allOf(Contenders.class);

  @Option(
      names = "--rounds",
      defaultValue = "3",
      description = "Rounds per contender (default: ${DEFAULT-VALUE}); waiters runs once.")
  private int rounds;

  @Option(
      names = "--window",
      paramLabel = "SECONDS",
      description =
          "Length of a round (default: set by the scenario). Use a multiple of 10 for refresh.")
  private @Nullable Integer window;

  @Option(
      names = "--quick",
      description = "Smoke test: one short round without warm-up. Its timings are meaningless.")
  private boolean quick;

  @Option(
      names = "--out",
      paramLabel = "FOLDER",
      description =
          "Root folder of the output (default: the project, or "
              + TRIAL
              + " with --quick, --rows or --contenders).")
  private @Nullable Path out;

  @Option(names = "--report", description = "Only regenerates the page from the stored rounds.")
  private boolean reportOnly;

  @Spec
  @SuppressWarnings("NullAway.Init") // set by Picocli
  private CommandSpec spec;

  /**
   * Runs the program. It exits with 1 if mutual exclusion was violated.
   *
   * @param args the options; {@code --help} lists them
   */
  public static void main(String[] args) {
    CommandLineProgram.run(commandLine(), args);
  }

  static CommandLine commandLine() {
    return CommandLineProgram.of(new Benchmarks(), "The benchmark failed");
  }

  /** Returns the project root, given that the program starts there or in this module. */
  static Path project() {
    return Path.of(Files.exists(Path.of(PerformancePage.PAGE)) ? "." : "..");
  }

  @Override
  public Integer call() throws IOException {
    checkPositive("--rounds", rounds);
    checkPositive("--window", window == null ? 1 : window);
    Path root = outputRoot();
    writePage(root);
    long violations = 0;
    if (!reportOnly) {
      for (Scenarios scenario : scenarios) {
        violations += measure(scenario, root).total(Metric.VIOLATIONS);
      }
    }
    spec.commandLine().getOut().println("Wrote " + root.resolve(PerformancePage.PAGE).normalize());
    return violations == 0
        ? 0
        : CommandLineProgram.fail(
            spec.commandLine(), 1, "Mutual exclusion violations: " + violations);
  }

  private Results measure(Scenarios scenario, Path root) throws IOException {
    PrintWriter console = spec.commandLine().getOut();
    console.println("Running " + scenario);
    Duration length = window == null ? null : Duration.ofSeconds(window);
    Results results =
        scenario.run(
            new BenchmarkSettings(contenders, rows, quick ? 1 : rounds, length, quick), console);
    if (!results.rounds().isEmpty()) {
      ResultsFile.update(root.resolve(RESULTS), scenario.toString(), results);
      writePage(root);
      scenario.present(results).blocks().forEach(console::println);
    }
    return results;
  }

  private static void writePage(Path root) throws IOException {
    Map<String, Results> stored = ResultsFile.read(root.resolve(RESULTS));
    PerformancePage page =
        new PerformancePage(Files.readString(project().resolve(PerformancePage.PAGE)));
    for (Scenarios scenario : Scenarios.values()) {
      Results results = stored.get(scenario.toString());
      if (results != null) {
        page.put(scenario.toString(), results, scenario.present(results));
      }
    }
    page.write(root);
  }

  private Path outputRoot() {
    if (out != null) {
      return out;
    }
    boolean incomplete =
        quick
            || rows.size() < ContentionPattern.values().length
            || contenders.size() < Contenders.values().length;
    return incomplete ? project().resolve(TRIAL) : project();
  }

  private void checkPositive(String option, int value) {
    if (value < 1) {
      throw new ParameterException(
          spec.commandLine(), option + " must be at least 1, was " + value);
    }
  }
}
