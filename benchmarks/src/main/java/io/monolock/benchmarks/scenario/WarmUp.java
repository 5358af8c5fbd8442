// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import io.monolock.benchmarks.report.Estimate;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.util.List;

/** Decides when a client has warmed up. */
final class WarmUp {

  /** Ends the warm-up on a noisy machine. The published spread then shows the noise. */
  static final int MAX_ROUNDS = 30;

  private static final int AGREEING_ROUNDS = 3;
  private static final double MAX_SPREAD = 0.07;

  /** Rounds also agree on a plateau, while the optimizing compiler works through its queue. */
  private static final double MAX_COMPILING_PERCENT = 10;

  private WarmUp() {}

  /** Returns whether the latest rounds agree on the rate, with the compiler nearly idle. */
  static boolean isOver(List<Sample> rounds) {
    if (rounds.size() < AGREEING_ROUNDS) {
      return false;
    }
    List<Sample> latest = rounds.subList(rounds.size() - AGREEING_ROUNDS, rounds.size());
    Estimate rate = Estimate.of(latest.stream().mapToDouble(one -> one.get(Metric.RATE)).toArray());
    return rate.spread() <= MAX_SPREAD * rate.median()
        && latest.stream().allMatch(one -> one.get(Metric.COMPILING) <= MAX_COMPILING_PERCENT);
  }
}
