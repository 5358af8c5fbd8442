// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EstimateTest {

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          1.312 | 1.338 | 1.356 | 2 | 1.34 ± 0.03
          1.05  | 1.338 | 1.36  | 2 | 1.3 ± 0.2
          1.2   | 1.338 | 1.39  | 2 | 1.3 ± 0.1
          1.337 | 1.338 | 1.339 | 2 | 1.34 ± 0.01
          31000 | 65976 | 87000 | 0 | 70,000 ± 30,000
          408.4 | 408.4 | 408.4 | 0 | 408
          NaN   | NaN   | NaN   | 2 | ''
          """)
  void medianHasOnlyTheDigitsThatTheSpreadSupports(
      double low, double middle, double high, int maxDecimals, String text) {
    assertThat(Estimate.of(high, low, middle).format(maxDecimals)).isEqualTo(text);
  }
}
