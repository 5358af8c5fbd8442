// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.benchmarks.client.ContentionPattern;
import io.monolock.benchmarks.contender.Contenders;
import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a run.
 *
 * @param contenders the contenders to measure
 * @param rows the rows of the contention scenario to measure
 * @param rounds how often each contender is measured
 * @param window the length of all measurement windows, or null for each scenario's own
 * @param quick whether this is a smoke test: in one JVM, with a fraction of all times and counts
 */
public record BenchmarkSettings(
    Set<Contenders> contenders,
    Set<ContentionPattern> rows,
    int rounds,
    @Nullable Duration window,
    boolean quick) {

  private static final int QUICK_DIVISOR = 50;

  Duration scaled(Duration time) {
    return quick ? time.dividedBy(QUICK_DIVISOR) : time;
  }

  int scaled(int count) {
    return quick ? count / QUICK_DIVISOR : count;
  }

  Duration windowOr(Duration standard) {
    return window == null ? scaled(standard) : window;
  }
}
