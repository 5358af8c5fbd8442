// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.Leadership;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Schedulers;

/** Running bodies get time to finish while the application's clients are still open. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class DrainAtShutdownTest {

  private static final Executor NEW_THREAD = task -> new Thread(task).start();

  @EnableAutoConfiguration
  static class Application {}

  static class Transfers {
    @Locked(key = "a")
    void plain(Mono<?> work) {
      work.block();
    }

    @Locked(key = "a")
    Mono<?> one(Mono<?> work) {
      return work;
    }

    @Locked(key = "a", finishOnCancel = true)
    Flux<?> many(Mono<?> work) {
      return work.flux();
    }

    @Locked(key = "a")
    CompletableFuture<?> future(Mono<?> work) {
      return work.toFuture();
    }
  }

  /**
   * Holds handles until it is destroyed. They were acquired by the closing thread, a terminated
   * thread and an idle thread.
   */
  static class Leader implements AutoCloseable {
    private final ExecutorService pool = Executors.newSingleThreadExecutor();
    private final List<BlockingLock> locks;

    Leader(BlockingLocker locker) {
      locks =
          List.of(
              locker.acquire("handle"),
              CompletableFuture.supplyAsync(() -> locker.acquire("ended"), NEW_THREAD).join(),
              CompletableFuture.supplyAsync(() -> locker.acquire("idle"), pool).join());
    }

    @Override
    public void close() {
      locks.forEach(BlockingLock::close);
      pool.shutdown();
    }
  }

  /** The timeouts are so long that any unnecessary wait times out the test. */
  private static ConfigurableApplicationContext start(
      RedisServer redis, Class<?> bean, String... arguments) {
    return new SpringApplicationBuilder(Application.class, bean)
        .properties(
            "spring.main.web-application-type=none",
            "spring.main.banner-mode=off",
            "spring.data.redis.url=" + redis.uri(),
            "spring.lifecycle.timeout-per-shutdown-phase=1h",
            "monolock.command-timeout=20s",
            "monolock.close-timeout=1h")
        .run(arguments);
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "Mono", "Flux", "future"})
  void runningBodyCanUseItsClientAndTakeMoreLocks(String kind, RedisServer redis) {
    var application = start(redis, Transfers.class);
    Transfers transfers = application.getBean(Transfers.class);
    var factory = application.getBean(LettuceConnectionFactory.class);
    var client = application.getBean(StringRedisTemplate.class);
    var locker = application.getBean(ReactiveLocker.class);
    Sinks.Empty<Void> proceed = Sinks.empty();
    Mono<?> write =
        Mono.fromRunnable(() -> client.opsForValue().set(kind, "written"))
            .subscribeOn(Schedulers.boundedElastic());
    Mono<?> work = proceed.asMono().then(locker.withLock("b", write));
    CompletableFuture<?> call =
        switch (kind) {
          case "plain" -> CompletableFuture.runAsync(() -> transfers.plain(work), NEW_THREAD);
          case "Mono" -> transfers.one(work).toFuture();
          case "Flux" -> transfers.many(work).then().toFuture();
          default -> transfers.future(work);
        };
    await().until(() -> proceed.currentSubscriberCount() == 1);

    var closed = CompletableFuture.runAsync(application::close, NEW_THREAD);
    locker.shutdownAnnounced().block();
    try {
      await().during(Duration.ofMillis(200)).until(factory::isRunning);
    } finally {
      proceed.tryEmitEmpty();
    }

    CompletableFuture.allOf(call, closed).join();
    assertThat(redis.commandAsString("GET", kind)).isEqualTo("written");
  }

  @ParameterizedTest
  @ValueSource(strings = {"monolock.close-timeout", "spring.lifecycle.timeout-per-shutdown-phase"})
  @ExtendWith(OutputCaptureExtension.class)
  void workThatOutlastsTimeoutIsReported(String limit, RedisServer redis, CapturedOutput output) {
    var application = start(redis, Transfers.class, "--" + limit + "=100ms");
    Sinks.Empty<Void> work = Sinks.empty();
    application.getBean(Transfers.class).one(work.asMono()).onErrorComplete().subscribe();
    await().until(() -> work.currentSubscriberCount() == 1);

    var closed = CompletableFuture.runAsync(application::close, NEW_THREAD);
    try {
      await().until(() -> output.getAll().contains("is still running"));
    } finally {
      work.tryEmitEmpty();
    }

    closed.join();
    assertThat(output.getAll().lines().filter(line -> line.contains("is still running")))
        .singleElement()
        .asString()
        .contains("WARN", "[a]", limit);
  }

  @Test
  void waitOutlastsDefaultTimeoutOfClose(RedisServer redis) {
    var application = start(redis, Transfers.class, "--monolock.close-timeout=");
    var factory = application.getBean(LettuceConnectionFactory.class);
    Step step = new Step();
    CompletableFuture<?> call = application.getBean(Transfers.class).one(step.run()).toFuture();
    step.awaitStart();

    var closed = CompletableFuture.runAsync(application::close, NEW_THREAD);
    try {
      Step.eventually().during(Duration.ofSeconds(6)).until(factory::isRunning);
    } finally {
      step.complete();
    }

    CompletableFuture.allOf(call, closed).join();
  }

  @Test
  void leadersAndEndlessStreamsAreNotAwaited(RedisServer redis) {
    var application = start(redis, Leader.class);
    var locker = application.getBean(ReactiveLocker.class);
    Flux.mergeDelayError(
            1,
            locker.withLock("stream", Mono.never()),
            Leadership.of(locker, "leader", Duration.ofHours(1)).whileLeader(Flux.never()))
        .onErrorComplete()
        .subscribe();
    await().until(() -> redis.commandAsLong("EXISTS", "handle", "stream", "leader") == 3);

    application.close();

    assertThat(redis.commandAsLong("EXISTS", "handle", "stream", "leader")).isZero();
  }

  @EnableScheduling
  static class Report {
    final CompletableFuture<Object> started = new CompletableFuture<>();

    CompletableFuture<Object> started() {
      return started;
    }

    @Scheduled(fixedRate = 3_600_000)
    @Locked(
        key = "hourly-report",
        onBusy = Locked.OnBusy.SKIP,
        holdAtLeast = "30m",
        finishOnCancel = false)
    public Mono<Void> write() {
      return Mono.<Void>never().doOnSubscribe(started::complete);
    }
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void scheduledJobThatIsCutOffIsReported(RedisServer redis, CapturedOutput output) {
    try (ConfigurableApplicationContext context = start(redis, Report.class)) {
      assertThat(context.getBean(Report.class).started()).succeedsWithin(Duration.ofSeconds(30));
    }

    assertThat(output).containsOnlyOnce("Shutdown cancelled the work under lock [hourly-report]");
  }
}
