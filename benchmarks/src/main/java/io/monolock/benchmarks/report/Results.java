// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import io.monolock.benchmarks.contender.Contenders;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The results of one scenario.
 *
 * @param environment the date, hardware and software versions of the run
 * @param rounds all rounds, in the order in which they were measured
 */
public record Results(String environment, List<Round> rounds) {

  /** Returns the settings in the order in which they were measured. */
  public List<String> settings() {
    return rounds.stream().map(Round::setting).distinct().toList();
  }

  /** Returns the contenders that were measured in a setting. */
  public List<Contenders> contenders(String setting) {
    return rounds(setting).map(Round::contender).distinct().toList();
  }

  /** Returns the median over all rounds, or NaN if the metric was not measured. */
  public double median(Contenders contender, String setting, Metric metric) {
    return Estimate.of(series(contender, setting, metric)).median();
  }

  /** Returns the median with its spread, in as many digits as the spread supports. */
  public String withSpread(Contenders contender, String setting, Metric metric) {
    return Estimate.of(series(contender, setting, metric)).format(metric.digits());
  }

  /** Compares two contenders round by round, so that drift of the machine cancels out. */
  public Estimate ratio(Contenders one, Contenders other, String setting, Metric metric) {
    double[] dividends = series(one, setting, metric);
    double[] divisors = series(other, setting, metric);
    return Estimate.of(
        IntStream.range(0, Math.min(dividends.length, divisors.length))
            .mapToDouble(round -> dividends[round] / divisors[round])
            .toArray());
  }

  private double[] series(Contenders contender, String setting, Metric metric) {
    return values(rounds(setting).filter(round -> round.contender() == contender), metric)
        .toArray();
  }

  /** Returns the sum of a counter over all rounds and contenders. */
  public long total(Metric metric) {
    return Math.round(values(rounds.stream(), metric).sum());
  }

  /** Lists the contenders for which a counter was above zero in some round. */
  String namesWith(Metric counter) {
    return rounds.stream()
        .filter(round -> round.sample().get(counter) > 0)
        .map(round -> round.contender().title())
        .distinct()
        .collect(Collectors.joining(", "));
  }

  /** Returns a Markdown table with the medians of each contender, and the first metric's spread. */
  public String table(String setting, Metric... metrics) {
    Table table = new Table(row(setting, metrics, Metric::title));
    for (Contenders contender : contenders(setting)) {
      table.row(
          row(
              contender.title(),
              metrics,
              metric ->
                  metric == metrics[0]
                      ? withSpread(contender, setting, metric)
                      : metric.format(median(contender, setting, metric))));
    }
    return table.markdown();
  }

  private Stream<Round> rounds(String setting) {
    return rounds.stream().filter(round -> round.setting().equals(setting));
  }

  private static DoubleStream values(Stream<Round> rounds, Metric metric) {
    return rounds.mapToDouble(round -> round.sample().get(metric)).filter(Double::isFinite);
  }

  private static List<String> row(String label, Metric[] metrics, Function<Metric, String> cell) {
    return Stream.concat(Stream.of(label), Stream.of(metrics).map(cell)).toList();
  }
}
