// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.Leadership;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import jakarta.annotation.PreDestroy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Work that Spring lets finish at shutdown keeps its locks and can take more. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class WorkAtShutdownTest {

  private static final Duration HOUR = Duration.ofHours(1);

  static class Ledger {
    @Locked(keys = "#p0", ttl = "1h")
    void lock(String key, Runnable work) {
      work.run();
    }
  }

  /** Acquires locks in a late lifecycle phase and in its destruction callback. */
  static class Consumer implements SmartLifecycle {
    final List<String> done = new CopyOnWriteArrayList<>();
    private final Ledger ledger;
    private volatile boolean running;

    Consumer(Ledger ledger) {
      this.ledger = ledger;
    }

    @Override
    public void start() {
      running = true;
    }

    @Override
    public void stop() {
      running = false;
      ledger.lock("consumer", () -> done.add("stop"));
    }

    @PreDestroy
    void drain() {
      ledger.lock("consumer", () -> done.add("destroy"));
    }

    @Override
    public boolean isRunning() {
      return running;
    }

    @Override
    public int getPhase() {
      return -1;
    }
  }

  /** Signals when Spring begins to wait for its tasks, which is after all lifecycle phases. */
  static class Workers extends ThreadPoolTaskExecutor {
    private static final long serialVersionUID = 1;
    final transient CompletableFuture<Void> awaited = new CompletableFuture<>();

    Workers() {
      setWaitForTasksToCompleteOnShutdown(true);
      setAwaitTerminationSeconds(60);
    }

    @Override
    public void shutdown() {
      awaited.complete(null);
      super.shutdown();
    }
  }

  @EnableAutoConfiguration
  static class Application {}

  /** Unlike Spring Boot's factory, this factory shuts down its event loops when it stops. */
  static class CustomFactory {
    @Bean
    LettuceConnectionFactory factory(Environment environment) {
      RedisURI uri = RedisURI.create(environment.getRequiredProperty("spring.data.redis.url"));
      return new LettuceConnectionFactory(uri.getHost(), uri.getPort());
    }
  }

  static class StoreOnFactoryClient {
    @Bean
    LockStore store(LettuceConnectionFactory factory) {
      return RedisLockStore.create(
          (RedisClient) factory.getRequiredNativeClient(),
          RedisURI.create(factory.getHostName(), factory.getPort()));
    }
  }

  static class LockerOnFactoryClient {
    @Bean
    ReactiveLocker monolockLocker(LettuceConnectionFactory factory) {
      return ReactiveLocker.create(new StoreOnFactoryClient().store(factory));
    }
  }

  /** The beans are created before the locker, so Spring would destroy them after it. */
  private static ConfigurableApplicationContext start(RedisServer redis, Class<?>... beans) {
    return new SpringApplicationBuilder(Application.class, Workers.class, Ledger.class)
        .sources(beans)
        .properties(
            "spring.main.web-application-type=none",
            "spring.main.banner-mode=off",
            "spring.data.redis.url=" + redis.uri(),
            "monolock.command-timeout=20s",
            "monolock.close-timeout=1s")
        .run();
  }

  private static boolean isLocked(RedisServer redis, String key) {
    return redis.commandAsLong("EXISTS", key) == 1;
  }

  @Test
  void awaitedTasksKeepTheirLocksAndAcquireMore(RedisServer redis) {
    var application = start(redis);
    Workers workers = application.getBean(Workers.class);
    Ledger ledger = application.getBean(Ledger.class);
    List<Boolean> held = new CopyOnWriteArrayList<>();
    Runnable step = () -> ledger.lock("item", () -> held.add(isLocked(redis, "job")));
    workers.execute(
        () ->
            ledger.lock(
                "job",
                () -> {
                  workers.awaited.join();
                  step.run();
                }));
    workers.execute(() -> ledger.lock("job", step));
    await().until(() -> isLocked(redis, "job"));

    application.close();

    assertThat(held).containsExactly(true, true);
    assertThat(isLocked(redis, "job")).isFalse();
  }

  @Test
  void lifecycleAndDestructionCallbacksCanLock(RedisServer redis) {
    var application = start(redis, Consumer.class);
    Consumer consumer = application.getBean(Consumer.class);

    application.close();

    assertThat(consumer.done).containsExactly("stop", "destroy");
  }

  @Test
  void contextCanBeStoppedAndStartedAgain(RedisServer redis) {
    try (var application = start(redis)) {
      application.stop();
      application.start();

      application
          .getBean(Ledger.class)
          .lock("job", () -> assertThat(isLocked(redis, "job")).isTrue());
    }
  }

  @Test
  void leaderResignsWhileSpringStillWaitsForTask(RedisServer redis) {
    var application = start(redis);
    Leadership leadership =
        Leadership.of(application.getBean(ReactiveLocker.class), "leader", HOUR);
    var leading = leadership.whileLeader(Flux.never()).then().toFuture();
    CompletableFuture<Void> task = new CompletableFuture<>();
    application.getBean(Workers.class).execute(task::join);
    await().until(leadership::isLeader);

    CompletableFuture<Void> closed =
        CompletableFuture.runAsync(application::close, work -> new Thread(work).start());

    await().until(() -> !isLocked(redis, "leader"));
    assertThat(closed).isNotDone();
    assertThat(leading)
        .failsWithin(HOUR)
        .withThrowableThat()
        .withCauseInstanceOf(LockerClosedException.class);
    task.complete(null);
    closed.join();
  }

  @Test
  void lockOfUnawaitedJobIsLeftToExpire(RedisServer redis) {
    var application = start(redis);
    Ledger ledger = application.getBean(Ledger.class);
    CompletableFuture<Void> entered = new CompletableFuture<>();
    CompletableFuture<Void> proceed = new CompletableFuture<>();
    Runnable work =
        () -> {
          entered.complete(null);
          proceed.join();
        };
    var job =
        CompletableFuture.runAsync(
            () -> ledger.lock("slow", work), task -> new Thread(task).start());
    entered.join();

    application.close();

    assertThat(isLocked(redis, "slow")).isTrue();
    proceed.complete(null);
    assertThat(job)
        .failsWithin(HOUR)
        .withThrowableThat()
        .withCauseInstanceOf(LockerClosedException.class);
  }

  @ParameterizedTest
  @ValueSource(classes = {StoreOnFactoryClient.class, LockerOnFactoryClient.class})
  void locksOnFactoryClientAreReleasedBeforeFactoryStops(Class<?> beans, RedisServer redis) {
    var application = start(redis, CustomFactory.class, beans);
    var unused =
        application.getBean(ReactiveLocker.class).withLock("stream", HOUR, Mono.never()).toFuture();
    await().until(() -> isLocked(redis, "stream"));

    application.close();

    assertThat(isLocked(redis, "stream")).isFalse();
  }
}
