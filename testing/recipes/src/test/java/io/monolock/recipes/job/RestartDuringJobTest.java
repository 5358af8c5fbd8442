// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockLostException;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** Redis restarts while a job with a minimum hold runs. */
@Tag("thorough")
class RestartDuringJobTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final Sinks.One<String> report = Sinks.one();
  @AutoClose private final RedisServer redis = RedisServer.builder().persistent().start();
  @AutoClose private ConfigurableApplicationContext context;
  private CompletableFuture<String> run;

  static class Job {
    @Locked(
        key = "hourly-report",
        onBusy = OnBusy.SKIP,
        holdAtLeast = "30m",
        waitForStore = "1m",
        ttl = "2m",
        finishOnCancel = true)
    public Mono<String> run(Mono<String> work) {
      return work;
    }
  }

  @EnableAutoConfiguration
  @Import(Job.class)
  static class App {}

  @BeforeEach
  void startJob() {
    context =
        new SpringApplicationBuilder(App.class)
            .properties("monolock.redis.url=" + redis.uri())
            .run();
    run = context.getBean(Job.class).run(report.asMono()).toFuture();
    await().atMost(TIMEOUT).until(() -> report.currentSubscriberCount() == 1);
  }

  @Test
  void jobSurvivesRestartWithPersistence() {
    redis.stop();
    redis.restart();
    await("the check of the lock")
        .atMost(TIMEOUT)
        .until(() -> redis.commandAsString("INFO", "commandstats").contains("cmdstat_getex"));

    report.tryEmitValue("written").orThrow();

    assertThat(run).succeedsWithin(TIMEOUT).isEqualTo("written");
  }

  @Test
  void emptyRestartCancelsJobAndErrorNamesRestart() {
    redis.stop();
    redis.restartEmpty();

    assertThat(run)
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOf(LockLostException.class)
        .withMessageContaining("restart");
    await("the cancellation").atMost(TIMEOUT).until(() -> report.currentSubscriberCount() == 0);
  }
}
