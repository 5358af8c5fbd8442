// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockObserver;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisServer;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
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
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import reactor.core.Disposable;
import reactor.core.Disposables;

/** Triggers the scheduling examples on three instances while Redis restarts. */
@Tag("thorough")
class JobDuringRedisRestartTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final Snippets.Reports reports = new Snippets.Reports();
  private final List<ConfigurableApplicationContext> instances = new ArrayList<>();
  private final RedisServer redis = RedisServer.builder().persistent().start();
  private final AtomicInteger retrying = new AtomicInteger();

  @EnableScheduling
  @EnableAutoConfiguration
  static class App {}

  @BeforeEach
  void startInstances() {
    LockObserver observer =
        new LockObserver() {
          @Override
          public void waiting(long id, Set<String> keys) {
            retrying.incrementAndGet();
          }
        };
    for (int i = 0; i < 3; i++) {
      instances.add(
          new SpringApplicationBuilder(App.class, Snippets.Jobs.class)
              .web(WebApplicationType.NONE)
              .properties("monolock.redis.url=" + redis.uri())
              .initializers(
                  context -> {
                    context.getBeanFactory().registerSingleton("reports", reports);
                    context.getBeanFactory().registerSingleton("observer", observer);
                    // The scheduler's clock is fixed, so only the test triggers the job.
                    context.getBeanFactory().registerSingleton("taskScheduler", idleScheduler());
                  })
              .run());
    }
  }

  private static TaskScheduler idleScheduler() {
    SimpleAsyncTaskScheduler scheduler = new SimpleAsyncTaskScheduler();
    scheduler.setClock(Clock.fixed(Instant.EPOCH, ZoneOffset.UTC));
    scheduler.setDaemon(true);
    return scheduler;
  }

  @AfterEach
  void stop() {
    instances.forEach(ConfigurableApplicationContext::close);
    redis.close();
  }

  @Test
  void scheduledMethodRunsOnce() {
    assertOneRunAfter(
        instance ->
            instance
                .getBean(ScheduledTaskHolder.class)
                .getScheduledTasks()
                .forEach(task -> task.getTask().getRunnable().run()));
  }

  @Test
  void oncePerRunsOnce() {
    Disposable.Composite schedules = Disposables.composite();
    try {
      assertOneRunAfter(
          instance -> {
            AtomicLong millis = new AtomicLong(Duration.ofHours(1).toMillis() - 1);
            InstantSource clock = () -> Instant.ofEpochMilli(millis.getAndIncrement());
            schedules.add(
                Snippets.hourly(
                        instance.getBean(ReactiveLocker.class),
                        clock,
                        reports.write().thenReturn("done"))
                    .subscribe());
          });
    } finally {
      schedules.dispose();
    }
  }

  private void assertOneRunAfter(Consumer<ConfigurableApplicationContext> trigger) {
    redis.stop();
    instances.forEach(trigger);
    await().atMost(TIMEOUT).until(() -> retrying.get() == instances.size());

    redis.restart();

    await()
        .atMost(TIMEOUT)
        .until(
            () ->
                instances.stream()
                    .allMatch(each -> each.getBean(ReactiveLocker.class).activity().isEmpty()));
    assertThat(reports.written).hasValue(1);
  }
}
