// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Rows under a head, written as Markdown. */
public final class Table {

  private final List<String> head;
  private final List<List<String>> rows = new ArrayList<>();

  /**
   * A table without rows.
   *
   * @param head what the columns are called
   */
  public Table(List<String> head) {
    this.head = head;
  }

  /**
   * Adds a row.
   *
   * @param cells a text for each column
   */
  public void row(List<String> cells) {
    rows.add(cells);
  }

  /**
   * The table as Markdown.
   *
   * @return lines that end with a line break
   */
  public String markdown() {
    return Stream.concat(
            Stream.of(head, head.stream().map(column -> "---").toList()), rows.stream())
        .map(cells -> cells.stream().collect(Collectors.joining(" | ", "| ", " |\n")))
        .collect(Collectors.joining());
  }
}
