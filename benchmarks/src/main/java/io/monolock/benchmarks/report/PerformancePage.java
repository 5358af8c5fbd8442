// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Fills the performance page with results. Only the text between the comments {@code begin NAME}
 * and {@code end NAME} is generated; the prose around them is edited in place.
 */
public final class PerformancePage {

  /** The page, relative to the project root. */
  public static final String PAGE = "docs/performance.md";

  /** The folder of the charts, relative to the project root. */
  public static final String CHARTS = "benchmarks/charts";

  private final List<BarChart> charts = new ArrayList<>();
  private final Map<String, List<String>> scenariosByEnvironment = new LinkedHashMap<>();
  private String text;

  /** Starts from the current text of the page, without its generated parts. */
  public PerformancePage(String text) {
    this.text =
        text.replaceAll(
            "(?s)(<!-- begin (\\w+) -->).*?(<!-- end \\2 -->)", "$1\n\nNot measured.\n\n$3");
  }

  /** Replaces the generated part of a scenario. */
  public void put(String scenario, Results results, Section section) {
    List<String> blocks = new ArrayList<>();
    for (BarChart chart : section.charts()) {
      charts.add(chart);
      blocks.add("![%s](../%s/%s.svg)".formatted(chart.title(), CHARTS, chart.name()));
    }
    blocks.addAll(section.blocks());
    blocks.add(method(results));
    replace(scenario, blocks);

    scenariosByEnvironment
        .computeIfAbsent(results.environment(), any -> new ArrayList<>())
        .add("`" + scenario + "`");
    replace(
        "environment",
        scenariosByEnvironment.entrySet().stream()
            .map(entry -> String.join(", ", entry.getValue()) + ": " + entry.getKey())
            .toList());
  }

  /** Writes the page and its charts below a project root. */
  public void write(Path root) throws IOException {
    Path folder = Files.createDirectories(root.resolve(CHARTS));
    for (BarChart chart : charts) {
      Files.writeString(folder.resolve(chart.name() + ".svg"), SvgWriter.svg(chart));
    }
    Files.createDirectories(root.resolve(PAGE).getParent());
    Files.writeString(root.resolve(PAGE), text);
  }

  private static String method(Results results) {
    Round first = results.rounds().get(0);
    long rounds =
        results.rounds().stream()
            .filter(
                round ->
                    round.contender() == first.contender()
                        && round.setting().equals(first.setting()))
            .count();
    double seconds = results.median(first.contender(), first.setting(), Metric.SECONDS);
    String method =
        (rounds == 1 ? "One round" : "Medians of " + rounds + " rounds")
            + (Double.isNaN(seconds) ? "." : " of " + Metric.SECONDS.format(seconds) + " s.");
    return Stream.of(Metric.FAILURES, Metric.VIOLATIONS, Metric.LOST)
        .filter(problem -> results.total(problem) > 0)
        .map(
            problem ->
                " **%s: %s** (%s)."
                    .formatted(problem.title(), results.total(problem), results.namesWith(problem)))
        .collect(Collectors.joining("", method, ""));
  }

  private void replace(String name, List<String> blocks) {
    String begin = "<!-- begin " + name + " -->";
    String end = "<!-- end " + name + " -->";
    int from = text.indexOf(begin);
    int to = text.indexOf(end);
    if (from < 0 || to < from) {
      throw new IllegalStateException(PAGE + " must contain " + begin + " and then " + end);
    }
    text =
        text.substring(0, from)
            + blocks.stream()
                .map(String::strip)
                .collect(Collectors.joining("\n\n", begin + "\n\n", "\n\n"))
            + text.substring(to);
  }
}
