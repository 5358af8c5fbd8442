// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.contender.Contenders;
import java.awt.Color;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What the writer makes of unusual figures. */
class ChartsTest {

  private static String drawn(double highest) {
    return SvgWriter.svg(
        new BarChart(
            "file",
            "One <key> & more: what it \"costs\"",
            "%,.0f",
            List.of(
                new BarChart.Bar("Monolock acquire", Contenders.ACQUIRE, highest),
                new BarChart.Bar("Monolock, quorum of 3", Contenders.QUORUM, Double.NaN),
                new BarChart.Bar("a < b & c", Contenders.REDISSON, 0.4))));
  }

  @ParameterizedTest
  @EnumSource(Contenders.class)
  void aColourStandsOutFromLightAndDark(Contenders contender) {
    assertThat(contrast(contender.colour(), "#ffffff")).isGreaterThanOrEqualTo(3);
    assertThat(contrast(contender.colour(), "#161b22")).isGreaterThanOrEqualTo(3);
  }

  /** As WCAG defines it; 3 is what it asks for parts of a picture. */
  private static double contrast(String one, String other) {
    double a = luminance(Color.decode(one)) + 0.05;
    double b = luminance(Color.decode(other)) + 0.05;
    return Math.max(a, b) / Math.min(a, b);
  }

  private static double luminance(Color colour) {
    return 0.2126 * linear(colour.getRed())
        + 0.7152 * linear(colour.getGreen())
        + 0.0722 * linear(colour.getBlue());
  }

  private static double linear(int channel) {
    double share = channel / 255.0;
    return share <= 0.04045 ? share / 12.92 : Math.pow((share + 0.055) / 1.055, 2.4);
  }

  @Test
  void unusualFiguresAndNamesAreReadableToo() throws Exception {
    Drawing.assertReadable(drawn(12_345_678));
    Drawing.assertReadable(drawn(0));
    assertThat(Drawing.of(drawn(1)).title()).isEqualTo("One <key> & more: what it \"costs\"");
  }

  @Test
  void aBarIsAsLongAsItsValueAndWhatWasNotMeasuredHasNone() throws Exception {
    Drawing drawing = Drawing.of(drawn(99.5));
    assertThat(drawing.contenders())
        .containsExactly("Monolock acquire", "Monolock, quorum of 3", "a < b & c");
    assertThat(drawing.values()).containsExactly("100", "no data", "0");
    List<Double> lengths = drawing.bars().stream().map(bar -> bar.box().getWidth()).toList();
    assertThat(lengths.get(0)).isGreaterThan(200);
    assertThat(lengths.get(1)).isZero();
    assertThat(lengths.get(2)).isLessThan(3);
  }
}
