// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.spring.jobs.ManualScheduler;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Triggers the scheduling examples on three instances, during a Redis restart or a deploy. */
@Tag("thorough")
class JobUnderFaultsTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final Snippets.Reports reports = new Snippets.Reports();
  private final List<ConfigurableApplicationContext> instances = new ArrayList<>();
  private final RedisServer redis = RedisServer.builder().persistent().start();
  private final Instant start = Instant.now().truncatedTo(ChronoUnit.HOURS);
  private final Disposable.Composite schedules = Disposables.composite();

  @EnableScheduling
  @EnableAutoConfiguration
  static class App {}

  @BeforeEach
  void startInstances() {
    for (int i = 0; i < 3; i++) {
      instances.add(
          new SpringApplicationBuilder(App.class, Snippets.Jobs.class)
              .web(WebApplicationType.NONE)
              .properties("monolock.redis.url=" + redis.uri(), "monolock.close-timeout=60s")
              .initializers(
                  context -> {
                    context.getBeanFactory().registerSingleton("reports", reports);
                    context
                        .getBeanFactory()
                        .registerSingleton("taskScheduler", new ManualScheduler(start.toString()));
                  })
              .run());
    }
  }

  @AfterEach
  void stop() {
    schedules.dispose();
    instances.forEach(ConfigurableApplicationContext::close);
    redis.close();
  }

  private void triggerScheduledMethod(ConfigurableApplicationContext instance) {
    instance.getBean(ManualScheduler.class).fire("writeReport");
  }

  private void triggerJob(ConfigurableApplicationContext instance) {
    AtomicLong millis = new AtomicLong(start.plus(Duration.ofHours(1)).toEpochMilli() - 1);
    InstantSource clock = () -> Instant.ofEpochMilli(millis.getAndIncrement());
    Mono<String> job = reports.write().thenReturn("done");
    Disposable schedule =
        Snippets.hourly(instance.getBean(ReactiveLocker.class), clock, job).subscribe();
    schedules.add(schedule);
  }

  @Test
  void scheduledMethodRunsOnceDuringRedisRestart() {
    assertOneRunAfterRestart(this::triggerScheduledMethod);
  }

  @Test
  void jobRunsOnceDuringRedisRestart() {
    assertOneRunAfterRestart(this::triggerJob);
  }

  @Test
  void scheduledMethodFinishesDuringDeploy() {
    assertRunFinishesDuringDeploy(this::triggerScheduledMethod);
  }

  @Test
  void jobFinishesDuringDeploy() {
    assertRunFinishesDuringDeploy(this::triggerJob);
  }

  private void assertRunFinishesDuringDeploy(Consumer<ConfigurableApplicationContext> trigger) {
    ConfigurableApplicationContext running = instances.get(0);
    Sinks.Empty<Void> work = Sinks.empty();
    reports.work = work.asMono();
    trigger.accept(running);
    await().atMost(TIMEOUT).until(() -> work.currentSubscriberCount() == 1);
    ReactiveLocker locker = running.getBean(ReactiveLocker.class);

    schedules.dispose();
    CompletableFuture<Void> shutdown = CompletableFuture.runAsync(running::close);
    locker.shutdownAnnounced().block(TIMEOUT);
    trigger.accept(instances.get(1));
    await().during(Duration.ofSeconds(1)).atMost(TIMEOUT).until(() -> !shutdown.isDone());
    work.tryEmitEmpty();

    assertThat(shutdown).succeedsWithin(TIMEOUT);
    assertThat(reports.written).hasValue(1);
  }

  private void assertOneRunAfterRestart(Consumer<ConfigurableApplicationContext> trigger) {
    redis.stop();
    instances.forEach(trigger);
    await().during(Duration.ofSeconds(1)).atMost(TIMEOUT).until(() -> reports.written.get() == 0);

    redis.restart();

    await().atMost(TIMEOUT).until(() -> reports.written.get() > 0);
    await()
        .during(Duration.ofSeconds(2))
        .atMost(TIMEOUT)
        .until(
            () ->
                instances.stream()
                    .allMatch(each -> each.getBean(ReactiveLocker.class).activity().isEmpty()));
    assertThat(reports.written).hasValue(1);
  }
}
