// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.Job;
import io.monolock.reactor.Leadership;
import io.monolock.spring.Locked;
import io.monolock.spring.WebApp;
import io.monolock.spring.jobs.ScheduledJob;
import io.monolock.spring.jobs.ScheduledJobs;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Import;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.test.web.reactive.server.WebTestClient;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;

/** Runs the manual's examples that need Spring, a database or an adapter. */
@ExtendWith(RedisExtension.class)
class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Logger log = LoggerFactory.getLogger(Snippets.class);

  private static WebApp app;
  private static ReactiveLocker locker;

  @EnableScheduling
  @EnableAutoConfiguration
  @Import({PaymentController.class, Jobs.class, Reports.class})
  static class App {}

  static class Reports {
    final AtomicInteger written = new AtomicInteger();
    volatile Mono<?> work = Mono.empty();

    Mono<Void> write() {
      return Mono.defer(() -> work).then(Mono.fromRunnable(written::incrementAndGet));
    }
  }

  static class Jobs {
    private final Reports reports;

    Jobs(Reports reports) {
      this.reports = reports;
    }

    @Scheduled(cron = "0 0 * * * *")
    @Locked(key = "hourly-report")
    public Mono<Void> writeReport() {
      return reports.write().timeout(Duration.ofMinutes(5));
    }
  }

  @BeforeAll
  static void start(RedisServer server, @TempDir Path folder) throws IOException {
    String connection = Manual.block("getting-started.md", "Lock a WebFlux handler", "yaml");
    assertThat(connection).contains("redis://localhost:6379");
    String yaml =
        connection.replace("redis://localhost:6379", server.uri())
            + "---\n"
            + Manual.block("runbook.md", "Prepare", "yaml");
    Path file = Files.writeString(folder.resolve("application.yaml"), yaml);
    app =
        WebApp.start(
            App.class,
            server,
            "spring.config.additional-location=" + file.toUri(),
            "HOSTNAME=node-7",
            "monolock.command-timeout=60s");
    locker = app.bean(ReactiveLocker.class);
  }

  @AfterAll
  static void stop() {
    app.close();
  }

  @Test
  void handlerReturns423WhileOrderIsLocked() {
    Lock lock = locker.acquire("order:42", TIMEOUT).block(TIMEOUT);
    pay().expectStatus().isEqualTo(HttpStatus.LOCKED).expectHeader().exists("Retry-After");

    lock.release().block(TIMEOUT);

    pay().expectBody(String.class).isEqualTo("Paid order 42");
  }

  private static WebTestClient.ResponseSpec pay() {
    return app.client().post().uri("/orders/42/payment").exchange();
  }

  @Test
  void runbookConfigurationShowsAndForceReleasesLock() {
    Lock lock = locker.acquire("order:7", TIMEOUT).block(TIMEOUT);

    for (String query : new String[] {"prefix=order:", "key=order:7"}) {
      app.client()
          .get()
          .uri("/actuator/locks?" + query)
          .exchange()
          .expectBody(String.class)
          .value(
              body ->
                  assertThat(body)
                      .contains("\"order:7\"", "\"orders@", "/" + ProcessHandle.current().pid()));
    }
    app.client().delete().uri("/actuator/locks?key=order:7").exchange().expectStatus().isOk();
    assertThat(lock.release().block(TIMEOUT)).isFalse();
  }

  @Test
  void runbookRedisCommandsShowHoldersAndForceRelease(RedisServer server) throws IOException {
    for (boolean shared : new boolean[] {false, true}) {
      LockOptions options = locker.defaults().shared(shared).metadata("orders@node-8");
      Lock lock = locker.acquire("order:42", options).block(TIMEOUT);

      List<String> replies =
          Files.readAllLines(Path.of("../docs/runbook.md")).stream()
              .filter(line -> line.matches("redis-cli [A-Z].*"))
              .map(line -> line.substring("redis-cli ".length()).split(" "))
              .map(words -> String.valueOf(server.command(words)))
              .toList();

      assertThat(replies)
          .contains(shared ? "[orders@node-8]" : "orders@node-8")
          .noneMatch(reply -> reply.contains(lock.token()));
      assertThat((List<?>) server.command("KEYS", "lock:order:42*")).isEmpty();
    }
  }

  @Test
  void endpointExplainsNameWithKeyPrefix() {
    for (String query : new String[] {"key=lock:order:7", "prefix=lock:order:7"}) {
      assertHintsAtKeyPrefix(app.client().get().uri("/actuator/locks?" + query).exchange());
    }
    assertHintsAtKeyPrefix(
        app.client().delete().uri("/actuator/locks?key=lock:order:7").exchange());
  }

  private static void assertHintsAtKeyPrefix(WebTestClient.ResponseSpec response) {
    response
        .expectBody()
        .jsonPath("hint")
        .isEqualTo("Leave out the key prefix 'lock:': try 'order:7'.");
  }

  @Test
  void runbookConfigurationShowsHealthDetails() {
    app.client()
        .get()
        .uri("/actuator/health/monolock")
        .exchange()
        .expectBody(String.class)
        .value(body -> assertThat(body).contains("wakeUps"));
  }

  @Test
  void hourlyJobIsListedAsRunningOncePerTrigger() {
    assertThat(app.bean(ScheduledJobs.class).all())
        .singleElement()
        .extracting(ScheduledJob::keys)
        .asInstanceOf(InstanceOfAssertFactories.COLLECTION)
        .containsExactly("hourly-report");
    int earlier = app.bean(Reports.class).written.get();

    app.bean(Jobs.class).writeReport().block(TIMEOUT);

    assertThat(app.bean(Reports.class).written).hasValueGreaterThan(earlier);
  }

  @Test
  void hourlyJobRunsOncePerHourAcrossStaggeredInstances() {
    InstantSource clock =
        () -> Instant.ofEpochMilli(Schedulers.parallel().now(TimeUnit.MILLISECONDS));
    Mono<String> failsAtOne =
        Mono.fromSupplier(() -> clock.instant().toString().substring(11, 16))
            .filter(time -> !time.equals("01:00"))
            .single();

    StepVerifier.withVirtualTime(
            () -> {
              InMemoryLockStore store = InMemoryLockStore.create();
              return Flux.just(5, 45)
                  .flatMap(minute -> Mono.delay(Duration.ofMinutes(minute)))
                  .flatMap(started -> hourly(ReactiveLocker.create(store), clock, failsAtOne));
            })
        .thenAwait(Duration.ofMinutes(190))
        .expectNext("02:00", "03:00")
        .thenCancel()
        .verify(TIMEOUT);
  }

  static Flux<String> hourly(ReactiveLocker locker, InstantSource clock, Mono<String> job) {
    Job report = Job.of(locker, "hourly-report");
    Duration hour = Duration.ofHours(1);

    Flux<String> results =
        Mono.fromSupplier(() -> clock.instant().truncatedTo(ChronoUnit.HOURS).plus(hour))
            .delayUntil(time -> Mono.delay(Duration.between(clock.instant(), time)))
            .flatMap(time -> report.runAt(time, hour, job))
            .doOnError(error -> log.warn("Hourly report failed", error))
            .onErrorComplete()
            .repeat();
    return results;
  }

  @Test
  void jobRunsOnceForAScheduledTime() {
    Instant scheduledTime = Instant.now();
    AtomicInteger reports = new AtomicInteger();
    Mono<Void> writeReport = Mono.fromRunnable(reports::incrementAndGet);

    Job report = Job.of(locker, "hourly-report");
    Mono<Void> run = report.runAt(scheduledTime, Duration.ofHours(1), writeReport);

    run.repeat(1).blockLast(TIMEOUT);
    assertThat(reports).hasValue(1);
  }

  @Test
  void leaderHasFencingToken() {
    Leadership leadership = Leadership.of(locker, "projection", locker.defaults().fenced(true));
    Flux<Long> offsets = leadership.whileLeader(lock -> project(lock.fencingToken().getAsLong()));

    assertThat(offsets.blockLast(TIMEOUT)).isPositive();
  }

  private static Flux<Long> project(long fencingToken) {
    return Flux.just(fencingToken);
  }

  private record Accounts(JdbcTemplate jdbc) {
    long read(long id, long fence) {
      update("UPDATE account SET fence = ? WHERE id = ? AND fence <= ?", fence, id, fence);
      return jdbc.queryForObject("SELECT balance FROM account WHERE id = ?", Long.class, id);
    }

    void write(long id, long fence, long balance) {
      update("UPDATE account SET balance = ? WHERE id = ? AND fence = ?", balance, id, fence);
    }

    private void update(String sql, Object... arguments) {
      if (jdbc.update(sql, arguments) == 0) {
        throw new ConcurrencyFailureException("Stale fencing token or unknown account");
      }
    }
  }

  @Test
  void databaseRejectsStaleHolder() throws IOException {
    try (var database = new SingleConnectionDataSource("jdbc:h2:mem:", true)) {
      JdbcTemplate jdbc = new JdbcTemplate(database);
      jdbc.execute(Manual.block("recipes.md", "Protect a resource with fencing tokens", "sql"));
      jdbc.update("INSERT INTO account (id, balance) VALUES (1, 100)");
      Accounts accounts = new Accounts(jdbc);
      long stale = nextFencingToken();
      accounts.read(1, stale);

      Mono<Void> deposit =
          locker.withLock(
              "account:1",
              locker.defaults().fenced(true),
              lock -> {
                long fence = lock.fencingToken().getAsLong();
                Runnable add = () -> accounts.write(1, fence, accounts.read(1, fence) + 50);
                return Mono.fromRunnable(add).subscribeOn(Schedulers.boundedElastic()).then();
              });

      deposit.block(TIMEOUT);
      assertThatThrownBy(() -> accounts.write(1, stale, 0))
          .isInstanceOf(ConcurrencyFailureException.class);
      assertThatThrownBy(() -> accounts.read(1, stale))
          .isInstanceOf(ConcurrencyFailureException.class);
      assertThat(accounts.read(1, nextFencingToken())).isEqualTo(150);
    }
  }

  private static long nextFencingToken() {
    LockOptions fenced = locker.defaults().fenced(true);
    return locker
        .withLock("account:1", fenced, lock -> Mono.just(lock.fencingToken().getAsLong()))
        .block(TIMEOUT);
  }
}

@RestController
class PaymentController {

  @PostMapping("/orders/{id}/payment")
  @Locked(keys = "'order:' + #id", waitAtMost = "0s")
  public Mono<String> pay(@PathVariable long id) {
    return Mono.just("Paid order " + id).delayElement(Duration.ofMillis(500));
  }
}
