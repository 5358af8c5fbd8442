// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.StoreProblem;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The Grafana dashboard's queries match the Prometheus scrape. */
class DashboardTest {

  private static final Path DASHBOARD = Path.of("../docs/grafana-dashboard.json");
  private static final Duration TTL = Duration.ofSeconds(9);

  private static final Pattern SELECTOR = Pattern.compile("(\\w+)\\{([^}]*)}");
  private static final Pattern MATCHER = Pattern.compile("(\\w+)(=~?|!~|!=)\"([^\"]*)\"");
  private static final Pattern GROUPING = Pattern.compile("by \\(([^)]*)\\)");
  private static final Pattern LEGEND = Pattern.compile("\\{\\{(\\w+)}}");
  private static final Pattern LABEL_VALUES = Pattern.compile("label_values\\((\\w+), (\\w+)\\)");

  private final PrometheusMeterRegistry prometheus =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final MeteredLocker metered = new MeteredLocker(prometheus, b -> b.histograms(true));
  private List<String> scrape;

  /** Produces a grant, a loss, a refusal, a timed-out wait, a failed refresh and a store error. */
  @BeforeEach
  void recordEveryOutcome() {
    metered.run(metered.locker.withLock("a", TTL, Mono.empty()));
    metered.run(metered.locker.withLock("b", TTL, Mono.never()));
    metered.store.onExtend = FaultyStore.fails(StoreProblem.Reason.SERVER_STATE, true);
    Lock other = metered.get(metered.otherLocker().acquire("c", TTL));
    assertThat(other).isNotNull();
    metered.run(metered.locker.tryAcquire("c", TTL));
    metered.run(metered.locker.acquire("c", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(1))));
    metered.time.advanceTimeBy(TTL);
    metered.store.onAcquire = FaultyStore.fails(StoreProblem.Reason.PERMISSION, false);
    metered.run(metered.locker.acquire("d", TTL));
    // The starter registers this gauge, and the recipe tests check its name.
    TimeGauge.builder("monolock.job.last.success", () -> 0, MILLISECONDS)
        .tag("name", "job")
        .register(prometheus);
    scrape = prometheus.scrape().lines().filter(line -> !line.startsWith("#")).toList();
  }

  private static JsonNode dashboard() {
    return JsonMapper.builder()
        .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
        .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .build()
        .readTree(DASHBOARD);
  }

  private static Stream<JsonNode> targets() {
    return dashboard().findValues("targets").stream().flatMap(JsonNode::valueStream);
  }

  static Stream<String> expressions() {
    return dashboard().findValuesAsString("expr").stream();
  }

  private static List<MatchResult> findAll(Pattern pattern, String text) {
    return pattern.matcher(text).results().toList();
  }

  private List<String> series(String metric) {
    return scrape.stream().filter(line -> line.startsWith(metric + "{")).toList();
  }

  private static boolean hasLabel(String series, String label) {
    return series.contains("{" + label + "=\"") || series.contains("," + label + "=\"");
  }

  @ParameterizedTest
  @MethodSource("expressions")
  void expressionUsesOnlyScrapedMetricsAndLabels(String expression) {
    List<MatchResult> selectors = findAll(SELECTOR, expression);
    assertThat(selectors).isNotEmpty();
    for (MatchResult selector : selectors) {
      List<String> series = series(selector.group(1));
      assertThat(series).as(selector.group(1)).isNotEmpty();
      for (MatchResult matcher : findAll(MATCHER, selector.group(2))) {
        String label = matcher.group(1);
        assertThat(series).as(selector.group()).allMatch(each -> hasLabel(each, label));
        if (matcher.group(2).equals("=")) {
          assertThat(series).as(selector.group()).anyMatch(each -> each.contains(matcher.group()));
        }
      }
      for (MatchResult grouping : findAll(GROUPING, expression)) {
        assertThat(series).allMatch(each -> hasLabel(each, grouping.group(1)));
      }
    }
  }

  @Test
  void everyMonolockMetricHasLabelSelector() {
    Pattern name = Pattern.compile("monolock_\\w+(\\{)?");

    assertThat(expressions().flatMap(expression -> findAll(name, expression).stream()))
        .isNotEmpty()
        .allMatch(used -> used.group(1) != null, "is followed by a selector of labels");
  }

  @Test
  void legendsUseOnlyGroupedLabels() {
    targets()
        .forEach(
            target -> {
              String expression = target.required("expr").stringValue();
              String legend = target.required("legendFormat").stringValue();
              Set<String> grouped =
                  findAll(GROUPING, expression).stream()
                      .map(grouping -> grouping.group(1))
                      .collect(Collectors.toSet());
              for (MatchResult label : findAll(LEGEND, legend)) {
                assertThat(grouped).as(expression).contains(label.group(1));
              }
            });
  }

  @Test
  void templateVariableLabelIsInScrape() {
    List<MatchResult> queries =
        dashboard().findValues("query").stream()
            .map(query -> query.isObject() ? query.required("query") : query)
            .flatMap(query -> findAll(LABEL_VALUES, query.stringValue()).stream())
            .toList();

    assertThat(queries).hasSize(1);
    for (MatchResult query : queries) {
      assertThat(series(query.group(1)))
          .isNotEmpty()
          .allMatch(each -> hasLabel(each, query.group(2)));
    }
  }

  @Test
  void everyMeterIsShown() {
    Set<String> shown = new TreeSet<>();
    expressions()
        .flatMap(expression -> findAll(SELECTOR, expression).stream())
        .forEach(selector -> shown.add(selector.group(1)));

    for (LockMeterDocumentation meter : LockMeterDocumentation.values()) {
      assertThat(shown).anyMatch(name -> name.startsWith(meter.getName().replace('.', '_')));
    }
  }

  @Test
  void everyPanelUsesDataSourceVariable() {
    assertThat(dashboard().findValuesAsString("uid").stream().distinct())
        .containsExactlyInAnyOrder("monolock", "${datasource}");
    assertThat(dashboard().findValues("datasource")).hasSizeGreaterThan(20);
  }
}
