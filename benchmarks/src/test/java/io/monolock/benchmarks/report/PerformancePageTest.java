// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.contender.Contenders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PerformancePageTest {

  @TempDir Path folder;

  private static Results results(String environment, Metric metric, double... values) {
    return new Results(
        environment,
        DoubleStream.of(values)
            .mapToObj(
                value ->
                    new Round(
                        "fair, 4 x 16",
                        Contenders.RAW,
                        new Sample().with(Metric.SECONDS, 2).with(metric, value)))
            .toList());
  }

  private String page(Results results) throws IOException {
    PerformancePage page =
        new PerformancePage(
            "Costs $1. <!-- begin a -->stale<!-- end a --> Prose. <!-- begin environment --><!-- end environment -->");
    page.put("a", results, Section.ofTables(results, Metric.RATE));
    page.write(folder);
    return Files.readString(folder.resolve(PerformancePage.PAGE));
  }

  @Test
  void rerunningAScenarioReplacesOnlyItsRounds() throws IOException {
    Path file = folder.resolve("results.tsv");
    ResultsFile.update(file, "a", results("Monday", Metric.RATE, 7));
    ResultsFile.update(file, "b", results("Monday", Metric.RATE, 0, 100, 0.25));
    ResultsFile.update(file, "a", results("Tuesday", Metric.HEAP, 9));

    assertThat(ResultsFile.read(file))
        .usingRecursiveComparison()
        .isEqualTo(
            Map.of(
                "a",
                results("Tuesday", Metric.HEAP, 9),
                "b",
                results("Monday", Metric.RATE, 0, 100, 0.25)));
  }

  @Test
  void mediansReplaceTheGeneratedPartAndProseStays() throws IOException {
    assertThat(page(results("Monday", Metric.RATE, 9_000, 1_000, 2_000)))
        .containsSubsequence(
            "Costs $1.",
            "| raw Lettuce | 2,000 ± 4,000 |",
            "Medians of 3 rounds of 2.0 s.\n",
            "Prose.",
            "`a`: Monday")
        .doesNotContain("stale");
  }

  @Test
  void failureInOneRoundIsNotHiddenByMedian() throws IOException {
    assertThat(page(results("Monday", Metric.FAILURES, 0, 4, 0)))
        .contains("**Failures: 4** (" + Contenders.RAW.title() + ").");
  }
}
