// SPDX-License-Identifier: Apache-2.0
package io.monolock.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.distribution.DistributionStatisticConfig;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.monolock.LockOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

/** The number of time series in a scrape, which determines the cost of storing the metrics. */
class CardinalityTest {

  private static final Duration TTL = Duration.ofSeconds(9);

  private final PrometheusMeterRegistry prometheus =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);

  private List<String> seriesAfter(MeteredLocker locker) {
    for (int i = 0; i < 16; i++) {
      locker.run(locker.locker.withLock("order:" + i, TTL, Mono.empty()));
    }
    return prometheus.scrape().lines().filter(line -> line.startsWith("monolock_")).toList();
  }

  @Test
  void seriesCountIsSmallWithoutHistograms() {
    List<String> series = seriesAfter(new MeteredLocker(prometheus, b -> b));

    assertThat(series).hasSizeBetween(40, 50).noneMatch(line -> line.contains("_bucket"));
  }

  /** Series for read locks and permits exist only once those modes are used. */
  @Test
  void eachModeAddsOneSetOfSeries() {
    MeteredLocker locker = new MeteredLocker(prometheus, b -> b);
    int exclusive = seriesAfter(locker).size();
    LockOptions options = LockOptions.of(TTL);
    locker.run(locker.locker.withLock("a", options.permits(3), lock -> Mono.empty()));
    locker.run(locker.locker.withLock("b", options.permits(5), lock -> Mono.empty()));
    assertThat(seriesAfter(locker)).hasSize(2 * exclusive);
    locker.run(locker.locker.withLock("c", options.shared(true), lock -> Mono.empty()));
    assertThat(seriesAfter(locker)).hasSize(3 * exclusive);
  }

  @Test
  void histogramsOptionAddsBuckets() {
    List<String> series = seriesAfter(new MeteredLocker(prometheus, b -> b.histograms(true)));

    assertThat(series).hasSizeBetween(350, 450).anyMatch(line -> line.contains("_bucket"));
  }

  /** Spring Boot's {@code management.metrics.distribution.percentiles-histogram} works this way. */
  @Test
  void meterFilterCanEnableHistograms() {
    prometheus
        .config()
        .meterFilter(
            new MeterFilter() {
              @Override
              public DistributionStatisticConfig configure(
                  Meter.Id id, DistributionStatisticConfig config) {
                return DistributionStatisticConfig.builder()
                    .percentilesHistogram(true)
                    .build()
                    .merge(config);
              }
            });

    assertThat(seriesAfter(new MeteredLocker(prometheus, b -> b)))
        .anyMatch(line -> line.contains("_bucket"));
  }
}
