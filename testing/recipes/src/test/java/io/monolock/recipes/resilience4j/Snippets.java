// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.resilience4j;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.resilience4j.circuitbreaker.CircuitBreakerRegistry;
import io.github.resilience4j.circuitbreaker.annotation.CircuitBreaker;
import io.github.resilience4j.retry.RetryRegistry;
import io.github.resilience4j.retry.annotation.Retry;
import io.github.resilience4j.timelimiter.annotation.TimeLimiter;
import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;
import reactor.core.publisher.Mono;

/** Runs the Resilience4j example on two instances, with the properties from the manual. */
@Tag("thorough")
class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  private final RedisServer redis = RedisServer.start();
  private final Payments payments = new Payments();
  private ConfigurableApplicationContext first;
  private ConfigurableApplicationContext second;

  /** Like a remote service, it carries out every charge, even if the caller has left. */
  static class Payments {
    final List<String> charges = new CopyOnWriteArrayList<>();
    final Set<Long> paid = ConcurrentHashMap.newKeySet();
    final CompletableFuture<String> reply = new CompletableFuture<>();

    Mono<String> chargeIfUnpaid(long id, String idempotencyKey) {
      if (paid.contains(id)) {
        return Mono.just("paid");
      }
      charges.add(idempotencyKey);
      return Mono.fromFuture(reply, true).doOnNext(receipt -> paid.add(id));
    }
  }

  static class Orders {
    private final Payments payments;

    Orders(Payments payments) {
      this.payments = payments;
    }

    @Retry(name = "pay", fallbackMethod = "payLater")
    @CircuitBreaker(name = "pay")
    @TimeLimiter(name = "pay")
    @Locked(keys = "'order:' + #id", waitAtMost = "0s")
    public Mono<String> pay(long id) {
      String idempotencyKey = "order-" + id;
      return payments.chargeIfUnpaid(id, idempotencyKey).timeout(Duration.ofSeconds(15));
    }

    Mono<String> payLater(long id, LockNotAcquiredException busy) {
      return Mono.just("Order " + id + " is being paid");
    }
  }

  @EnableAutoConfiguration
  @Import(Orders.class)
  static class App {}

  @BeforeEach
  void start(@TempDir Path folder) throws IOException {
    String page = Files.readString(Path.of("../../docs/other-libraries.md"));
    String yaml = page.split("```yaml\n", 2)[1].split("```", 2)[0];
    Path file = Files.writeString(folder.resolve("application.yaml"), yaml);
    first = instance(file);
    second = instance(file);
  }

  private ConfigurableApplicationContext instance(Path configuration) {
    ConfigurableApplicationContext instance =
        new SpringApplicationBuilder(App.class)
            .properties(
                "monolock.redis.url=" + redis.uri(),
                "monolock.command-timeout=60s",
                "spring.config.additional-location=" + configuration.toUri())
            .initializers(
                context -> context.getBeanFactory().registerSingleton("payments", payments))
            .run();
    // The first call can take longer than the time limiter allows.
    payments.paid.add(1L);
    instance.getBean(Orders.class).pay(1).onErrorComplete().block(TIMEOUT);
    instance.getBean(CircuitBreakerRegistry.class).circuitBreaker("pay").reset();
    return instance;
  }

  @AfterEach
  void stop() {
    payments.reply.complete("paid");
    first.close();
    second.close();
    redis.close();
  }

  private static Mono<String> pay(ConfigurableApplicationContext instance) {
    return instance.getBean(Orders.class).pay(42);
  }

  @Test
  void retryAndFallbackSeeBusyKeyThatCircuitBreakerIgnores() {
    Lock busy = first.getBean(ReactiveLocker.class).acquire("order:42").block(TIMEOUT);

    assertThat(pay(second).block(TIMEOUT)).isEqualTo("Order 42 is being paid");
    var breaker = second.getBean(CircuitBreakerRegistry.class).circuitBreaker("pay");
    assertThat(breaker.getMetrics().getNumberOfFailedCalls()).isZero();

    payments.reply.complete("paid");
    second
        .getBean(RetryRegistry.class)
        .retry("pay")
        .getEventPublisher()
        .onRetry(event -> busy.release().subscribe());

    assertThat(pay(second).block(TIMEOUT)).isEqualTo("paid");
  }

  @Test
  void timeLimiterDoesNotEndLock() {
    pay(first).onErrorComplete(TimeoutException.class).block(TIMEOUT);

    assertThat(pay(second).block(TIMEOUT)).isEqualTo("Order 42 is being paid");
    payments.reply.complete("paid");

    assertThat(pay(second).block(TIMEOUT)).isEqualTo("paid");
    assertThat(payments.charges).containsExactly("order-42");
  }

  @Test
  void timeoutInsideMethodFreesKeyIfGatewayHangs() {
    pay(first).onErrorComplete(TimeoutException.class).block(TIMEOUT);
    assertThat(redis.commandAsLong("EXISTS", "order:42")).isOne();

    await().atMost(TIMEOUT).until(() -> redis.commandAsLong("EXISTS", "order:42") == 0);
  }
}
