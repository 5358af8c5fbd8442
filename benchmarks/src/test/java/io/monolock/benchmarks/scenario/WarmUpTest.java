// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.util.List;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;

class WarmUpTest {

  private static List<Sample> rounds(double compiling, double... rates) {
    return DoubleStream.of(rates)
        .mapToObj(rate -> new Sample().with(Metric.RATE, rate).with(Metric.COMPILING, compiling))
        .toList();
  }

  @Test
  void endsWhenTheLastThreeRoundsAgree() {
    assertThat(WarmUp.isOver(rounds(0, 87_000, 87_000))).isFalse();
    assertThat(WarmUp.isOver(rounds(0, 31_000, 66_000, 87_000))).isFalse();
    assertThat(WarmUp.isOver(rounds(0, 31_000, 87_000, 90_000, 85_000))).isTrue();
  }

  @Test
  void continuesOnAPlateauWhileTheCompilerIsBusy() {
    assertThat(WarmUp.isOver(rounds(90, 31_000, 31_000, 31_000))).isFalse();
  }
}
