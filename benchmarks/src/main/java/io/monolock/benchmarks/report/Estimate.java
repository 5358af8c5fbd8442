// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.Locale;

/**
 * A figure that was measured in several rounds.
 *
 * @param median NaN if there were no rounds
 * @param spread half the distance between the highest and the lowest round
 */
public record Estimate(double median, double spread) {

  /** Summarizes the values that are finite. */
  public static Estimate of(double... rounds) {
    double[] sorted = Arrays.stream(rounds).filter(Double::isFinite).sorted().toArray();
    int count = sorted.length;
    return count == 0
        ? new Estimate(Double.NaN, 0)
        : new Estimate(
            (sorted[(count - 1) / 2] + sorted[count / 2]) / 2, (sorted[count - 1] - sorted[0]) / 2);
  }

  /**
   * Writes the spread rounded up to one significant digit, and the median rounded to that digit.
   *
   * @param maxDecimals the most digits after the decimal point
   */
  public String format(int maxDecimals) {
    if (Double.isNaN(median)) {
      return "";
    }
    if (spread == 0) {
      return text(BigDecimal.valueOf(median).setScale(maxDecimals, RoundingMode.HALF_UP));
    }
    BigDecimal margin =
        BigDecimal.valueOf(spread)
            .max(BigDecimal.ONE.movePointLeft(maxDecimals))
            .round(new MathContext(1, RoundingMode.UP))
            .stripTrailingZeros();
    return text(BigDecimal.valueOf(median).setScale(margin.scale(), RoundingMode.HALF_UP))
        + " ± "
        + text(margin);
  }

  private static String text(BigDecimal value) {
    return String.format(Locale.ROOT, "%,." + Math.max(0, value.scale()) + "f", value);
  }
}
