// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import io.monolock.benchmarks.contender.Contenders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads and writes the raw rounds of all scenarios as tab-separated values: one line per round and
 * one column per {@link Metric}. A comment line before each scenario describes its environment.
 */
public final class ResultsFile {

  private static final List<String> LABELS = List.of("SCENARIO", "SETTING", "CONTENDER");
  private static final String COMMENT = "# ";

  private ResultsFile() {}

  /** Returns the results by scenario name, as a mutable map that is empty if there is no file. */
  public static Map<String, Results> read(Path file) throws IOException {
    Map<String, Results> results = new LinkedHashMap<>();
    if (!Files.exists(file)) {
      return results;
    }
    List<String> lines = Files.readAllLines(file);
    String[] header = lines.get(0).split("\t", -1);
    Results current = new Results("", new ArrayList<>());
    for (String line : lines.subList(1, lines.size())) {
      if (line.startsWith(COMMENT)) {
        current = new Results(line.substring(COMMENT.length()), new ArrayList<>());
      } else {
        String[] cells = line.split("\t", -1);
        current.rounds().add(parse(header, cells));
        results.put(cells[0], current);
      }
    }
    return results;
  }

  private static Round parse(String[] header, String[] cells) {
    Sample sample = new Sample();
    for (int column = LABELS.size(); column < cells.length; column++) {
      if (!cells[column].isEmpty()) {
        sample.with(Metric.valueOf(header[column]), Double.parseDouble(cells[column]));
      }
    }
    return new Round(cells[1], Contenders.valueOf(cells[2]), sample);
  }

  /** Replaces the results of one scenario and keeps those of the others. */
  public static void update(Path file, String scenario, Results measured) throws IOException {
    Map<String, Results> all = read(file);
    all.put(scenario, measured);
    List<String> lines = new ArrayList<>();
    lines.add(line(LABELS, Metric::name));
    all.forEach(
        (name, results) -> {
          lines.add(COMMENT + results.environment());
          for (Round round : results.rounds()) {
            List<String> labels = List.of(name, round.setting(), round.contender().name());
            lines.add(line(labels, metric -> format(round.sample().get(metric))));
          }
        });
    Files.write(file, lines);
  }

  private static String line(List<String> labels, Function<Metric, String> cell) {
    return Stream.concat(labels.stream(), Stream.of(Metric.values()).map(cell))
        .collect(Collectors.joining("\t"))
        .stripTrailing();
  }

  private static String format(double value) {
    return Double.isFinite(value)
        ? String.format(Locale.ROOT, "%.4f", value).replaceFirst("\\.?0+$", "")
        : "";
  }
}
