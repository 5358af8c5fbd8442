// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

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

/** The dashboard asks for what Prometheus gets. */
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
  private final MeteredLocker m = new MeteredLocker(prometheus, b -> b.histograms(true));
  private List<String> scrape;

  /** A grant, a loss, a refusal, a wait in vain, a refresh that fails, a store in trouble. */
  @BeforeEach
  void use() {
    m.run(m.locker.withLock("a", TTL, Mono.empty()));
    m.run(m.locker.withLock("b", TTL, Mono.never()));
    m.store.onExtend = FaultyStore.fails(StoreProblem.Reason.SERVER_STATE, true);
    Lock other = m.get(m.another().acquire("c", TTL));
    assertThat(other).isNotNull();
    m.run(m.locker.tryAcquire("c", TTL));
    m.run(m.locker.acquire("c", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(1))));
    m.time.advanceTimeBy(TTL);
    m.store.onAcquire = FaultyStore.fails(StoreProblem.Reason.PERMISSION, false);
    m.run(m.locker.acquire("d", TTL));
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

  private static List<MatchResult> found(Pattern pattern, String text) {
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
  void everyMetricAndLabelOfAnExpressionIsInTheScrape(String expression) {
    List<MatchResult> selectors = found(SELECTOR, expression);
    assertThat(selectors).isNotEmpty();
    for (MatchResult selector : selectors) {
      List<String> series = series(selector.group(1));
      assertThat(series).as(selector.group(1)).isNotEmpty();
      for (MatchResult matcher : found(MATCHER, selector.group(2))) {
        String label = matcher.group(1);
        assertThat(series).as(selector.group()).allMatch(each -> hasLabel(each, label));
        if (matcher.group(2).equals("=")) {
          assertThat(series).as(selector.group()).anyMatch(each -> each.contains(matcher.group()));
        }
      }
      for (MatchResult grouping : found(GROUPING, expression)) {
        assertThat(series).allMatch(each -> hasLabel(each, grouping.group(1)));
      }
    }
  }

  @Test
  void everyNameInAnExpressionThatIsOursIsASelector() {
    Pattern name = Pattern.compile("monolock_\\w+(\\{)?");

    assertThat(expressions().flatMap(expression -> found(name, expression).stream()))
        .isNotEmpty()
        .allMatch(used -> used.group(1) != null, "is followed by a selector of labels");
  }

  @Test
  void legendsNameLabelsThatAreLeft() {
    targets()
        .forEach(
            target -> {
              String expression = target.required("expr").stringValue();
              String legend = target.required("legendFormat").stringValue();
              Set<String> left =
                  found(GROUPING, expression).stream()
                      .map(grouping -> grouping.group(1))
                      .collect(Collectors.toSet());
              for (MatchResult label : found(LEGEND, legend)) {
                assertThat(left).as(expression).contains(label.group(1));
              }
            });
  }

  @Test
  void valuesToChooseFromAreInTheScrape() {
    List<MatchResult> queries =
        dashboard().findValues("query").stream()
            .map(query -> query.isObject() ? query.required("query") : query)
            .flatMap(query -> found(LABEL_VALUES, query.stringValue()).stream())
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
        .flatMap(expression -> found(SELECTOR, expression).stream())
        .forEach(selector -> shown.add(selector.group(1)));

    for (LockMeterDocumentation meter : LockMeterDocumentation.values()) {
      assertThat(shown).anyMatch(name -> name.startsWith(meter.getName().replace('.', '_')));
    }
  }

  @Test
  void dataSourceIsAlwaysTheOneThatIsChosen() {
    assertThat(dashboard().findValuesAsString("uid").stream().distinct())
        .containsExactlyInAnyOrder("monolock", "${datasource}");
    assertThat(dashboard().findValues("datasource")).hasSizeGreaterThan(20);
  }
}
