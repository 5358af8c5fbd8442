// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.resilience4j.retry.annotation.Retry;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.Job;
import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** A job on Spring Boot's own schedulers, with Resilience4j outside the lock and Prometheus. */
@Tag("thorough")
class RealSchedulerTest {

  /** The scheduled time of each attempt, from the job's record. */
  private static final List<String> ATTEMPTS = new CopyOnWriteArrayList<>();

  static class Reports {
    private final AtomicInteger calls = new AtomicInteger();
    @Autowired ReactiveLocker locker;

    @Retry(name = "report")
    @Scheduled(cron = "* * * * * *")
    @Locked(key = "report")
    public void write() {
      Job job = Job.of(locker, List.of("report"), "reports.write", locker.defaults());
      ATTEMPTS.add(job.status().block().lastRun().orElseThrow().scheduledAt().toString());
      if (calls.incrementAndGet() % 2 == 1) {
        throw new IllegalStateException("the first attempt fails");
      }
    }
  }

  @EnableScheduling
  @EnableAutoConfiguration
  static class App {
    @Bean
    Reports reports() {
      return new Reports();
    }
  }

  private static ConfigurableApplicationContext start(RedisServer redis, boolean virtualThreads) {
    return new SpringApplicationBuilder(App.class)
        .properties(
            "monolock.redis.url=" + redis.uri(),
            "monolock.command-timeout=20s",
            "spring.threads.virtual.enabled=" + virtualThreads,
            "resilience4j.retry.retry-aspect-order=1000",
            "resilience4j.retry.instances.report.wait-duration=1ms")
        .run();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void eachOccurrenceRunsOnceWithItsRetry(boolean virtualThreads) throws IOException {
    ATTEMPTS.clear();
    try (RedisServer redis = RedisServer.start();
        var first = start(redis, virtualThreads);
        var second = start(redis, virtualThreads)) {
      int earlier = ATTEMPTS.size() / 2 * 2;
      await().atMost(Duration.ofMinutes(1)).until(() -> ATTEMPTS.size() >= earlier + 6);

      List<String> attempts = List.copyOf(ATTEMPTS).subList(earlier, earlier + 6);
      assertThat(attempts.stream().distinct())
          .hasSize(3)
          .allMatch(time -> Collections.frequency(attempts, time) == 2)
          .allMatch(time -> Instant.parse(time).isBefore(Instant.now()));
      String metric = "monolock_job_last_success_seconds{";
      assertThat(Files.readString(Path.of("../../docs/grafana-dashboard.json"))).contains(metric);
      for (var instance : List.of(first, second)) {
        assertThat(instance.getBean(PrometheusMeterRegistry.class).scrape())
            .contains(metric + "name=\"reports.write\"} 1.");
      }
    }
  }
}
