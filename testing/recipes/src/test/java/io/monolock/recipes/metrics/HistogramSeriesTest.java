// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import reactor.core.publisher.Mono;

/** Counts the series that Spring Boot's histogram property creates. */
@Tag("thorough")
class HistogramSeriesTest {

  private static final String PROPERTY = "management.metrics.distribution.percentiles-histogram.";

  @EnableAutoConfiguration
  static class App {}

  @ParameterizedTest
  @CsvSource({"monolock.wait monolock.hold, 400, 500", "monolock, 550, 850"})
  void prefixAlsoEnablesHistogramsOfObservations(String names, long least, long most) {
    String[] properties =
        Stream.of(names.split(" ")).map(name -> PROPERTY + name + "=true").toArray(String[]::new);
    try (var context =
        new SpringApplicationBuilder(App.class)
            .properties("monolock.store=memory")
            .properties(properties)
            .run()) {
      ReactiveLocker locker = context.getBean(ReactiveLocker.class);
      locker.withLock("order:42", Mono.empty()).then(locker.close()).block(Duration.ofSeconds(30));

      // Events reach the observer asynchronously, and this timer is the last that they create.
      PrometheusMeterRegistry registry = context.getBean(PrometheusMeterRegistry.class);
      await().until(() -> registry.find("monolock.holding").timer() != null);

      Stream<String> series = registry.scrape().lines();
      assertThat(series.filter(line -> line.startsWith("monolock_")).count())
          .isBetween(least, most);
    }
  }
}
