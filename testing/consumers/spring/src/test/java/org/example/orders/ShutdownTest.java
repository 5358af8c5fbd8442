// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;

/** Work that Spring Boot's own scheduler and executor finish at shutdown can still lock. */
class ShutdownTest {

  @EnableAsync
  @EnableScheduling
  @EnableAutoConfiguration
  static class Jobs {
    @Locked(keys = "#p0")
    void lock(String key, Runnable work) {
      work.run();
    }

    @Async
    @Locked(keys = "'order:' + #p0")
    CompletableFuture<Integer> bill(int order, CompletableFuture<?> start) {
      start.join();
      return CompletableFuture.completedFuture(order);
    }
  }

  /** Signals that the web server's phase has stopped and the scheduler's is next. */
  static class Phase implements SmartLifecycle {
    final CompletableFuture<Void> reached = new CompletableFuture<>();

    @Override
    public void start() {}

    @Override
    public void stop() {
      reached.complete(null);
    }

    @Override
    public boolean isRunning() {
      return true;
    }

    @Override
    public int getPhase() {
      return Integer.MAX_VALUE / 2 + 1;
    }
  }

  private final RedisServer redis = RedisServer.start();
  private final ConfigurableApplicationContext application =
      new SpringApplicationBuilder(Jobs.class, Phase.class)
          .run(
              "--spring.main.web-application-type=none",
              "--spring.data.redis.url=" + redis.uri(),
              "--spring.task.execution.pool.core-size=1",
              "--spring.task.execution.shutdown.await-termination=true",
              "--spring.task.execution.shutdown.await-termination-period=60s");
  private final Jobs jobs = application.getBean(Jobs.class);
  private final CompletableFuture<Void> closing = application.getBean(Phase.class).reached;

  @AfterEach
  void stop() {
    application.close();
    redis.close();
  }

  @Test
  void runningJobKeepsItsLockAndTakesAnother() throws Exception {
    CompletableFuture<Void> entered = new CompletableFuture<>();
    CompletableFuture<Long> keysHeld = new CompletableFuture<>();
    Runnable job =
        () -> {
          entered.complete(null);
          closing.join();
          jobs.lock(
              "item",
              () -> keysHeld.complete(redis.commandAsLong("EXISTS", "lock:job", "lock:item")));
        };
    application.getBean(TaskScheduler.class).schedule(() -> jobs.lock("job", job), Instant.now());
    entered.get(60, TimeUnit.SECONDS);

    application.close();

    assertThat(keysHeld).isCompletedWithValue(2L);
    assertThat(redis.commandAsLong("EXISTS", "lock:job", "lock:item")).isZero();
  }

  @Test
  void queuedTasksStillLock() {
    List<CompletableFuture<Integer>> bills = new ArrayList<>();
    for (int order = 0; order < 20; order++) {
      bills.add(jobs.bill(order, closing));
    }

    application.close();

    assertThat(bills).allSatisfy(bill -> assertThat(bill).isCompleted());
  }

  @Test
  void lockingWorksAfterContextRestart() {
    application.stop();
    application.start();

    assertThat(jobs.bill(7, closing).join()).isEqualTo(7);
  }
}
