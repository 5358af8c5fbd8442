// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.monolock.benchmarks.contender.Contenders;
import java.io.StringReader;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Document;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;

class SvgWriterTest {

  private static final String TITLE = "One <key> & more: what it \"costs\"";

  @Test
  void chartShowsEscapedLabelsAndFormattedValues() throws Exception {
    Document chart = chart(12_345_678, Double.NaN, 0.4);

    assertThat(elements(chart, "title").map(Element::getTextContent)).containsExactly(TITLE);
    assertThat(elements(chart, "text").map(Element::getTextContent))
        .containsSequence("first", "12,345,678", "second", "no data", "a < b & c", "0");
  }

  @Test
  void barLengthIsProportionalToValue() throws Exception {
    List<Integer> lengths = barLengths(chart(100, Double.NaN, 50));

    assertThat(lengths.get(0)).isPositive().isCloseTo(2 * lengths.get(2), within(2));
    assertThat(lengths.get(1)).isZero();
    assertThat(barLengths(chart(0, 0, 0))).hasSize(3).allMatch(length -> length < 3);
  }

  private static Document chart(double first, double second, double third) throws Exception {
    List<BarChart.Bar> bars =
        List.of(
            new BarChart.Bar("first", Contenders.ACQUIRE, first),
            new BarChart.Bar("second", Contenders.QUORUM, second),
            new BarChart.Bar("a < b & c", Contenders.REDISSON, third));
    String svg = SvgWriter.svg(new BarChart("file", TITLE, "%,.0f", bars));
    return DocumentBuilderFactory.newInstance()
        .newDocumentBuilder()
        .parse(new InputSource(new StringReader(svg)));
  }

  private static List<Integer> barLengths(Document chart) {
    return elements(chart, "rect")
        .filter(rect -> rect.getAttribute("class").equals("bar"))
        .map(bar -> Integer.valueOf(bar.getAttribute("width")))
        .toList();
  }

  private static Stream<Element> elements(Document chart, String tag) {
    NodeList nodes = chart.getElementsByTagName(tag);
    return IntStream.range(0, nodes.getLength()).mapToObj(i -> (Element) nodes.item(i));
  }
}
