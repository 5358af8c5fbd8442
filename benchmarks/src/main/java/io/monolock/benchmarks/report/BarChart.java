// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import io.monolock.benchmarks.contender.Contenders;
import java.util.List;

/**
 * A horizontal bar chart.
 *
 * @param name the file name, without extension
 * @param title the heading and an optional subheading, separated by a colon
 * @param format the format string of the values
 * @param bars the bars, from top to bottom
 */
public record BarChart(String name, String title, String format, List<Bar> bars) {

  /** One bar in the color of a contender. Its value is NaN if it was not measured. */
  public record Bar(String label, Contenders contender, double value) {}
}
