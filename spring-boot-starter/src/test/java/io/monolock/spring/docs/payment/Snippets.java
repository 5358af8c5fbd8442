// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.payment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.WebApp;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.LongFunction;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.http.server.reactive.HttpHandlerDecoratorFactory;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.reactive.function.client.WebClient;
import org.springframework.web.reactive.function.client.WebClientResponseException;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Runs the payment examples on two instances, with a client that gives up and retries. */
@ExtendWith(RedisExtension.class)
public class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static final Gateway gateway = new Gateway();
  private static final Receipts receipts = new Receipts();
  private static final AtomicInteger disconnects = new AtomicInteger();
  private static WebApp first;
  private static WebApp second;

  public record Receipt(long order) {}

  /** Like a remote service, it carries out every request, even if the caller has left. */
  static class Gateway {
    final List<String> requests = new CopyOnWriteArrayList<>();
    final AtomicInteger cancellations = new AtomicInteger();
    volatile CompletableFuture<Boolean> reply = new CompletableFuture<>();

    Mono<Receipt> charge(long id, String idempotencyKey) {
      Mono<Boolean> response = Mono.fromFuture(reply, true);
      requests.add(idempotencyKey);
      return response.doOnCancel(cancellations::incrementAndGet).thenReturn(new Receipt(id));
    }
  }

  static class Receipts {
    final Map<Long, Receipt> rows = new ConcurrentHashMap<>();

    Mono<Receipt> findByOrderId(long id) {
      return Mono.fromSupplier(() -> rows.get(id));
    }

    Mono<Receipt> save(Receipt receipt) {
      return Mono.fromRunnable(() -> rows.put(receipt.order(), receipt)).thenReturn(receipt);
    }
  }

  @RestController
  static class Payments {
    @PostMapping("/orders/{id}/payment")
    @Locked(keys = "'order:' + #id")
    public Mono<Receipt> pay(@PathVariable long id) {
      String idempotencyKey = "order-" + id;
      Mono<Receipt> charge = Mono.defer(() -> gateway.charge(id, idempotencyKey));
      return receipts
          .findByOrderId(id)
          .switchIfEmpty(charge.flatMap(receipts::save))
          .timeout(Duration.ofSeconds(20));
    }
  }

  /** The README's example. */
  public static class Readme {
    private final LongFunction<Mono<Receipt>> payment;

    public Readme(LongFunction<Mono<Receipt>> payment) {
      this.payment = payment;
    }

    @Locked(keys = "'order:' + #id")
    public Mono<Receipt> pay(long id) {
      return chargeIfUnpaid(id);
    }

    private Mono<Receipt> chargeIfUnpaid(long id) {
      return payment.apply(id);
    }
  }

  private static Mono<Receipt> chargeIfUnpaid(long id) {
    return new Payments().pay(id); // Without the proxy, this takes no lock.
  }

  @EnableAutoConfiguration
  @Import(Payments.class)
  static class App {
    @Bean
    Readme readme() {
      return new Readme(Snippets::chargeIfUnpaid);
    }

    /** A filter would not see the cancellation, which the starter withholds. */
    @Bean
    HttpHandlerDecoratorFactory countDisconnects() {
      return handler ->
          (request, response) ->
              handler.handle(request, response).doOnCancel(disconnects::incrementAndGet);
    }
  }

  @BeforeAll
  static void start(RedisServer server) {
    first = WebApp.start(App.class, server, "monolock.wait-at-most=60s");
    second = WebApp.start(App.class, server, "monolock.wait-at-most=60s");
  }

  @AfterAll
  static void stop() {
    first.close();
    second.close();
  }

  @BeforeEach
  void reset() {
    gateway.requests.clear();
    gateway.cancellations.set(0);
    gateway.reply = new CompletableFuture<>();
    receipts.rows.clear();
    disconnects.set(0);
  }

  private static Mono<Receipt> post(WebApp instance) {
    return WebClient.create("http://localhost:" + instance.port())
        .post()
        .uri("/orders/42/payment")
        .retrieve()
        .bodyToMono(Receipt.class);
  }

  private static void abandonDuringCharge(Mono<Receipt> payment) {
    Disposable call = payment.subscribe();
    await().atMost(TIMEOUT).until(() -> gateway.requests.size() == 1);
    call.dispose();
  }

  /** The gateway replies once the retry has reached the lock. */
  private static void retryOnSecondInstance(Mono<Receipt> payment) {
    CompletableFuture<Receipt> retry = payment.toFuture();
    await().atMost(TIMEOUT).until(() -> !second.bean(ReactiveLocker.class).activity().isEmpty());
    gateway.reply.complete(true);
    assertThat(retry).succeedsWithin(TIMEOUT).isEqualTo(new Receipt(42));
  }

  @Test
  void retryAfterClientDisconnectDoesNotChargeAgain() {
    abandonDuringCharge(post(first));
    await().atMost(TIMEOUT).until(() -> disconnects.get() == 1);

    retryOnSecondInstance(post(second));

    assertThat(gateway.requests).hasSize(1);
  }

  @Test
  void retryAfterLostLockRepeatsIdempotencyKey() {
    abandonDuringCharge(post(first));
    first.bean(ReactiveLocker.class).forceRelease("order:42").block(TIMEOUT);

    CompletableFuture<Receipt> retry = post(second).toFuture();
    await().atMost(TIMEOUT).until(() -> gateway.requests.size() == 2);
    gateway.reply.complete(true);

    assertThat(retry).succeedsWithin(TIMEOUT);
    assertThat(gateway.requests).containsOnly("order-42");
    await().atMost(TIMEOUT).until(() -> first.bean(ReactiveLocker.class).activity().isEmpty());
  }

  @Test
  @Tag("thorough")
  void timeoutFreesOrderIfGatewayHangs() {
    abandonDuringCharge(post(first));
    gateway.reply = CompletableFuture.completedFuture(true);

    assertThat(post(second).toFuture()).succeedsWithin(TIMEOUT).isEqualTo(new Receipt(42));
    assertThat(gateway.requests).containsExactly("order-42", "order-42");
  }

  /** The runbook's procedure. A lost lock is reported as 409, and the timeout would be a 500. */
  @Test
  @Tag("thorough")
  void forceReleaseCancelsPaymentThatHangs() {
    CompletableFuture<Receipt> payment = post(first).toFuture();
    await().atMost(TIMEOUT).until(() -> gateway.requests.size() == 1);

    second.bean(ReactiveLocker.class).forceRelease("order:42").block(TIMEOUT);

    assertThat(payment)
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .withCauseInstanceOf(WebClientResponseException.Conflict.class);
    await().atMost(TIMEOUT).until(() -> gateway.cancellations.get() == 1);
  }

  @Test
  void readmeAnnotationChargesOnce() {
    assertChargedOnce(instance -> instance.bean(Readme.class).pay(42));
  }

  @Test
  void directCallWithFinishOnCancelChargesOnce() {
    assertChargedOnce(
        instance -> {
          ReactiveLocker locker = instance.bean(ReactiveLocker.class);
          return locker.withLock(
              "order:42", locker.defaults().finishOnCancel(true), chargeIfUnpaid(42));
        });
  }

  private static void assertChargedOnce(Function<WebApp, Mono<Receipt>> payment) {
    abandonDuringCharge(payment.apply(first));

    retryOnSecondInstance(payment.apply(second));

    assertThat(gateway.requests).hasSize(1);
  }
}
