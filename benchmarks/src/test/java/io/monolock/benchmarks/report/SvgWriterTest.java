// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.contender.Contenders;
import java.io.StringReader;
import java.util.List;
import java.util.stream.IntStream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Document;
import org.w3c.dom.NodeList;
import org.xml.sax.InputSource;

class SvgWriterTest {

  private static final String TITLE = "One <key> & more: what it \"costs\"";

  @Test
  void chartShowsEscapedLabelsAndFormattedValues() throws Exception {
    String svg =
        SvgWriter.svg(
            new BarChart(
                "file",
                TITLE,
                "%,.0f",
                List.of(
                    new BarChart.Bar("Monolock acquire", Contenders.ACQUIRE, 12_345_678),
                    new BarChart.Bar("Monolock, quorum of 3", Contenders.QUORUM, Double.NaN),
                    new BarChart.Bar("a < b & c", Contenders.REDISSON, 0.4))));

    Document chart =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(new InputSource(new StringReader(svg)));

    assertThat(texts(chart, "title")).containsExactly(TITLE);
    assertThat(texts(chart, "text"))
        .containsSequence(
            "Monolock acquire", "12,345,678", "Monolock, quorum of 3", "no data", "a < b & c", "0");
  }

  private static List<String> texts(Document chart, String tag) {
    NodeList nodes = chart.getElementsByTagName(tag);
    return IntStream.range(0, nodes.getLength())
        .mapToObj(i -> nodes.item(i).getTextContent())
        .toList();
  }
}
