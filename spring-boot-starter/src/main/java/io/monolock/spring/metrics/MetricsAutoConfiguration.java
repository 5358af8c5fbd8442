// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.metrics;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.TimeGauge;
import io.micrometer.observation.ObservationRegistry;
import io.monolock.micrometer.MicrometerLockObserver;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.jobs.ScheduledJob;
import io.monolock.spring.jobs.ScheduledJobs;
import io.monolock.spring.properties.ConditionalOnEnabled;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;

/**
 * Records lock meters in the application's {@link MeterRegistry}, and observations if it has an
 * {@link ObservationRegistry}. Define a {@link MicrometerLockObserver} bean to replace the default
 * observer.
 */
@AutoConfiguration(
    before = MonolockAutoConfiguration.class,
    afterName = {
      "org.springframework.boot.micrometer.metrics.autoconfigure.CompositeMeterRegistryAutoConfiguration",
      "org.springframework.boot.micrometer.observation.autoconfigure.ObservationAutoConfiguration",
      // Spring Boot 3.5
      "org.springframework.boot.actuate.autoconfigure.metrics.CompositeMeterRegistryAutoConfiguration",
      "org.springframework.boot.actuate.autoconfigure.observation.ObservationAutoConfiguration"
    })
@ConditionalOnClass(MeterRegistry.class)
@ConditionalOnSingleCandidate(MeterRegistry.class)
@ConditionalOnEnabled("monolock.metrics.enabled")
public final class MetricsAutoConfiguration {

  /** Created by Spring. */
  MetricsAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean
  MicrometerLockObserver monolockMetrics(
      MeterRegistry meters, ObjectProvider<ObservationRegistry> observations) {
    MicrometerLockObserver.Builder builder = MicrometerLockObserver.builder(meters);
    observations.ifUnique(builder::observations);
    return builder.build();
  }

  @Bean
  SkipCounter monolockSkipCounter(MeterRegistry meters) {
    return new SkipCounter(meters);
  }

  @Bean
  SmartInitializingSingleton monolockJobMeters(
      MeterRegistry meters, ObjectProvider<ScheduledJobs> jobs) {
    return () -> jobs.ifAvailable(all -> all.forEach(job -> addGauge(all, job, meters)));
  }

  private static void addGauge(ScheduledJobs jobs, ScheduledJob job, MeterRegistry meters) {
    job.readLastSuccess();
    TimeGauge.builder(
            "monolock.job.last.success",
            () -> jobs.lastSuccessOf(job.name()).toEpochMilli(),
            MILLISECONDS)
        .description("When the job last succeeded on any instance, since the epoch")
        .tag("name", job.name())
        .register(meters);
  }
}
