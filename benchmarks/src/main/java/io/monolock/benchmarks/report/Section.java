// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import java.util.List;

/**
 * The generated part of the performance page for one scenario.
 *
 * @param charts the charts, which are shown first
 * @param blocks tables and paragraphs in Markdown
 */
public record Section(List<BarChart> charts, List<String> blocks) {

  /** Returns a section with one table per setting and no chart. */
  public static Section ofTables(Results results, Metric... columns) {
    return new Section(
        List.of(),
        results.settings().stream().map(setting -> results.table(setting, columns)).toList());
  }
}
