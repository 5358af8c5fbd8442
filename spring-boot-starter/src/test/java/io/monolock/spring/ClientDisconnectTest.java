// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static io.monolock.spring.Step.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.THROWABLE;
import static org.springframework.web.reactive.function.server.RequestPredicates.GET;
import static org.springframework.web.reactive.function.server.RouterFunctions.route;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.r2dbc.spi.ConnectionFactories;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.http.server.reactive.ServerHttpResponse;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.reactive.function.server.RouterFunction;
import org.springframework.web.reactive.function.server.ServerResponse;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebFilter;
import org.springframework.web.server.WebFilterChain;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** WebFlux requests whose client disconnects before the response is complete. */
@ExtendWith({RedisExtension.class, OutputCaptureExtension.class})
@Tag("thorough")
class ClientDisconnectTest {

  private static final String KEY = "order:42";
  private static final String FORM = "application/x-www-form-urlencoded";

  private static volatile Mono<String> work = Mono.empty();
  private static volatile Flux<String> elements = Flux.empty();
  private static WebApp app;
  private static RedisServer redis;

  private final Step step = new Step();
  private final Step next = new Step();

  @EnableAutoConfiguration
  @Import({Orders.class, Endpoints.class, Uploads.class, FirstFilter.class, Disconnects.class})
  static class App {
    @Bean
    R2dbcTransactionManager transactions() {
      return new R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///disconnects"));
    }

    @Bean
    RouterFunction<ServerResponse> functional(ReactiveLocker locker) {
      return route(
          GET("/functional"),
          request -> locker.withLock(KEY, work).flatMap(ServerResponse.ok()::bodyValue));
    }
  }

  static class Orders {
    @Locked(key = KEY)
    Mono<String> single() {
      return work;
    }

    @Locked(key = KEY, shared = true)
    Mono<String> read() {
      return work;
    }

    @Locked(key = KEY, finishOnCancel = false)
    Mono<String> cancellable() {
      return work;
    }

    @Locked(key = KEY)
    Flux<String> stream() {
      return Flux.concat(Mono.just("first"), work);
    }
  }

  /** Reads a request's content under a lock, after the test's work. */
  @RestController
  record Uploads(ReactiveLocker locker) {
    static final BlockingQueue<Object> OUTCOMES = new LinkedBlockingQueue<>();

    @PostMapping("/items")
    Mono<Void> items(@RequestBody(required = false) Flux<Item> items) {
      return store(items.count());
    }

    @PostMapping("/form")
    Mono<Void> form(ServerWebExchange exchange) {
      return store(exchange.getFormData().map(Map::size));
    }

    @PostMapping("/form-read-twice")
    Mono<Void> formReadTwice(ServerWebExchange exchange) {
      return exchange.getFormData().then(form(exchange));
    }

    private Mono<Void> store(Mono<?> size) {
      return locker
          .withLock(KEY, work.then(size.doOnNext(OUTCOMES::add).doOnError(OUTCOMES::add)))
          .then();
    }
  }

  record Item(int id) {}

  @Order(Ordered.HIGHEST_PRECEDENCE)
  record FirstFilter(ReactiveLocker locker) implements WebFilter {
    @Override
    public Mono<Void> filter(ServerWebExchange exchange, WebFilterChain chain) {
      return switch (exchange.getRequest().getURI().toString().replaceAll(".*[/?]", "")) {
        case "first-filter" -> locker.withLock(KEY, work).then();
        case "locked" -> locker.withLock("filter", chain.filter(exchange));
        case "timeout" -> chain.filter(exchange).takeUntilOther(work).then(Mono.never());
        default -> chain.filter(exchange);
      };
    }
  }

  @RestController
  record Endpoints(Orders orders, ReactiveLocker locker, R2dbcTransactionManager transactions) {
    @GetMapping("/direct")
    Mono<String> direct() {
      return locker.withLock(KEY, work);
    }

    @GetMapping("/annotated")
    Mono<String> annotated() {
      return orders.single();
    }

    @GetMapping("/read")
    Mono<String> read() {
      return orders.read();
    }

    @GetMapping("/cancellable")
    Mono<String> cancellable() {
      return orders.cancellable();
    }

    @GetMapping("/transaction")
    Mono<String> transaction() {
      return TransactionalOperator.create(transactions).transactional(orders.single());
    }

    @GetMapping("/unlocked")
    Mono<String> unlocked() {
      return work;
    }

    @GetMapping(path = "/stream", produces = "text/event-stream")
    Flux<String> stream() {
      return orders.stream();
    }

    @GetMapping(path = "/manual-stream", produces = "text/event-stream")
    Flux<String> manualStream() {
      return Flux.usingWhen(
          locker.acquire(KEY), lock -> work.takeUntilOther(lock.keepAlive()), Lock::release);
    }

    @GetMapping("/list")
    Mono<List<String>> list() {
      return locker.withLockMany(KEY, work.flux()).collectList();
    }

    @GetMapping(path = "/lock-then-events", produces = "text/event-stream")
    Flux<String> lockThenEvents() {
      return locker.withLock(KEY, Mono.empty()).thenMany(work);
    }

    @GetMapping(path = "/events", produces = "text/event-stream")
    Flux<String> events() {
      return elements;
    }

    @GetMapping(path = "/rows", produces = "application/json")
    Flux<Item> rows() {
      return elements.map(text -> new Item(1));
    }

    @GetMapping("/group")
    Mono<Void> group(ServerHttpResponse response) {
      Flux<DataBuffer> group =
          elements.map(text -> response.bufferFactory().wrap(text.getBytes(UTF_8)));
      return response.writeAndFlushWith(Mono.just(group));
    }

    @GetMapping("/lock-then-locked-stream")
    Flux<String> lockThenLockedStream() {
      return locker.withLock("other", Mono.empty()).thenMany(locker.withLockMany(KEY, work.flux()));
    }
  }

  @BeforeAll
  static void start(RedisServer server) {
    redis = server;
    app = start("");
  }

  /** The time limits are so long that work which waits for one times out the test. */
  private static WebApp start(String property) {
    return WebApp.start(App.class, redis, "monolock.ttl=1h", "monolock.wait-at-most=1h", property);
  }

  @AfterEach
  void assertNoLockRemains() {
    eventually().until(() -> !isHeld() && locker().activity().isEmpty());
  }

  @AfterAll
  static void stop() {
    app.close();
  }

  private static ReactiveLocker locker() {
    return app.bean(ReactiveLocker.class);
  }

  private static boolean isHeld() {
    return redis.commandAsLong("EXISTS", KEY) == 1;
  }

  private void disconnectDuringStep(WebApp server, String path, Mono<String> handler)
      throws IOException {
    work = handler;
    Socket client = server.request(path);
    step.awaitStart();
    server.bean(Disconnects.class).close(List.of(client));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/direct",
        "/functional",
        "/annotated",
        "/read",
        "/cancellable",
        "/transaction",
        "/first-filter"
      })
  void lockedWorkFinishesQuietly(String path, CapturedOutput output) throws IOException {
    int earlier = output.length();
    disconnectDuringStep(app, path, step.run().then(next.run()));

    step.assertContinuesWhile(ClientDisconnectTest::isHeld);
    step.complete();
    next.assertContinuesWhile(ClientDisconnectTest::isHeld);
    next.complete();

    locker().drain().block();
    assertThat(output.getAll().substring(earlier)).doesNotContain("WARN", "ERROR");
  }

  @Test
  void requestContinuesAfterItsLockAndCanTakeAnother() throws IOException {
    disconnectDuringStep(
        app,
        "/unlocked",
        locker().withLock("other", Mono.empty()).then(step.run()).then(lockedNextStep()));

    step.assertContinuesWhile(() -> true);
    step.complete();
    next.assertContinuesWhile(ClientDisconnectTest::isHeld);
    next.complete();
  }

  private Mono<String> lockedNextStep() {
    return locker().withLock(KEY, next.run());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/unlocked",
        "/stream",
        "/manual-stream",
        "/list",
        "/lock-then-events",
        "/lock-then-locked-stream"
      })
  void streamOrUnlockedRequestIsCancelledAtOnce(String path) throws IOException {
    disconnectDuringStep(app, path, step.run());

    step.awaitCancellation();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/direct", "/annotated", "/transaction"})
  void waiterIsCancelledAtOnce(String path) throws IOException {
    work = step.run();
    Lock holder = locker().acquire(KEY).block();
    Socket client = app.request(path);
    eventually().until(() -> locker().activity().size() == 2);

    app.bean(Disconnects.class).close(List.of(client));

    eventually().until(() -> locker().activity().size() == 1);
    holder.release().block();
    assertThat(step.isRunning()).isFalse();
  }

  /** The heartbeats make the write fail, if the disconnect does not. */
  private static Flux<String> heartbeats() {
    return Flux.interval(Duration.ofMillis(5)).onBackpressureDrop().map(tick -> "heartbeat");
  }

  private void disconnectDuringStream(String path, Flux<String> stream) throws IOException {
    elements = stream;
    Socket client = app.request(path);
    assertThat(client.getInputStream().read()).isNotNegative();
    step.awaitStart();
    app.bean(Disconnects.class).close(List.of(client));
  }

  @ParameterizedTest
  @ValueSource(strings = {"/events", "/rows", "/group", "/rows?locked", "/group?locked"})
  void streamEndsAfterRunningScope(String path, CapturedOutput output) throws IOException {
    int earlier = output.length();
    disconnectDuringStream(
        path, Flux.merge(heartbeats(), locker().withLock(KEY, step.run()), next.run()));

    step.assertContinuesWhile(ClientDisconnectTest::isHeld);
    step.complete();

    next.awaitCancellation();
    assertThat(output.getAll().substring(earlier)).doesNotContain("WARN", "ERROR");
  }

  @Test
  void failureOfScopeInStreamIsLoggedOnce(CapturedOutput output) throws IOException {
    Mono<String> nested = locker().withLock("outer", locker().withLock("inner", step.run()));
    disconnectDuringStream(
        "/rows", Flux.mergeDelayError(1, heartbeats(), nested, lockedNextStep()));
    next.awaitStart();

    step.fail(new ArithmeticException("card expired"));
    eventually().until(() -> locker().activity().size() == 1);
    next.complete();

    assertThat(output.getAll()).containsOnlyOnce("card expired").contains("[inner] failed");
  }

  @Test
  void errorThatTheCancellationCausesIsNotLogged(CapturedOutput output) throws IOException {
    Flux<String> failsOnCancel =
        Flux.from(
            subscriber -> {
              Runnable fail =
                  () -> subscriber.onError(new InterruptedException("interrupted feed"));
              Flux.merge(heartbeats(), step.run()).doOnCancel(fail).subscribe(subscriber);
            });
    disconnectDuringStream("/rows", failsOnCancel);

    step.awaitCancellation();

    // Reactor itself logs the error as dropped if the cancellation breaks Spring's encoder.
    assertThat(output).doesNotContain("failed after it was cancelled");
  }

  @Test
  void failureBesideScopeInStreamIsLogged(CapturedOutput output) throws IOException {
    disconnectDuringStream(
        "/rows", Flux.merge(heartbeats(), locker().withLock(KEY, step.run()), next.run()));

    next.fail(new ArithmeticException("feed broke"));

    eventually().untilAsserted(() -> assertThat(output).contains("feed broke"));
  }

  @Test
  void scopeOutlastsFailureOfFirstWrite() throws IOException {
    elements = Flux.merge(locker().withLock(KEY, step.run()), next.run());
    disconnectDuringStep(app, "/rows", work);

    next.complete();

    step.assertContinuesWhile(ClientDisconnectTest::isHeld);
    step.complete();
  }

  @Test
  void scopeInStreamIsCancelledAfterTtl(CapturedOutput output) throws IOException {
    int earlier = output.length();
    Mono<String> locked = locker().withLock(KEY, Duration.ofSeconds(3), step.run());
    disconnectDuringStream("/rows", Flux.merge(heartbeats(), locked));

    step.awaitCancellation();

    eventually().until(() -> output.getAll().indexOf("still running 3000 ms", earlier) >= 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"/rows", "/group"})
  void scopeAroundStreamDoesNotKeepItRunning(String path) throws IOException {
    disconnectDuringStream(path + "?locked", Flux.merge(heartbeats(), step.run()));

    step.awaitCancellation();
  }

  @ParameterizedTest
  @ValueSource(strings = {"/rows", "/group"})
  void ownTimeoutStillCancelsScopeInStream(String path) throws IOException {
    work = next.run();
    elements = Flux.merge(heartbeats(), locker().withLock(KEY, step.run()));
    try (Socket client = app.request(path + "?timeout")) {
      assertThat(client.getInputStream().read()).isNotNegative();
      step.awaitStart();

      next.complete();

      step.awaitCancellation();
    }
  }

  private Object readAfterDisconnect(String path, String type, String body) throws Exception {
    work = step.run();
    Socket client = app.post(path, type, body);
    step.awaitStart();
    app.bean(Disconnects.class).close(List.of(client));
    step.complete();
    return Uploads.OUTCOMES.take();
  }

  @ParameterizedTest
  @CsvSource({"/items, application/json, [{\"id\":1}]", "/form, " + FORM + ", id=1"})
  void unreadBodyIsNotTakenForEmpty(String path, String type, String body) throws Exception {
    assertThat(readAfterDisconnect(path, type, body))
        .asInstanceOf(THROWABLE)
        .hasStackTraceContaining("Read the body before taking a lock");
  }

  @Test
  void formThatWasReadInTimeStaysAvailable() throws Exception {
    assertThat(readAfterDisconnect("/form-read-twice", FORM, "id=1")).isEqualTo(1);
  }

  @Test
  void ownTimeoutStillCancelsDirectCall() throws IOException {
    disconnectDuringStep(app, "/unlocked", locker().withLock(KEY, step.run()).timeout(next.run()));

    next.complete();

    step.awaitCancellation();
  }

  @Test
  void workThatOutlastsTtlIsCancelledWithWarning(CapturedOutput output) throws IOException {
    Mono<String> locked = locker().withLock(KEY, Duration.ofSeconds(3), Mono.empty());
    disconnectDuringStep(app, "/unlocked", locked.then(step.run()));

    step.awaitCancellation();

    eventually()
        .untilAsserted(
            () -> assertThat(output).contains("locked [order:42] was cancelled", "3000 ms"));
  }

  @Test
  void failureThatNoClientReceivesIsLogged(CapturedOutput output) throws IOException {
    disconnectDuringStep(app, "/direct", step.run());

    step.fail(new ArithmeticException("card declined"));

    eventually()
        .untilAsserted(
            () -> assertThat(output).contains("failed after it was cancelled", "card declined"));
  }

  @Test
  void propertyLetsDisconnectCancelDirectCall() throws IOException {
    try (WebApp server = start("monolock.web.finish-on-disconnect=false")) {
      disconnectDuringStep(server, "/direct", step.run());

      step.awaitCancellation();
    }
  }

  @Test
  void shutdownWaitsForRequestWhoseClientHasLeft() throws IOException {
    WebApp server = start("spring.lifecycle.timeout-per-shutdown-phase=1h");
    ReactiveLocker locker = server.bean(ReactiveLocker.class);
    disconnectDuringStep(
        server,
        "/unlocked",
        locker.withLock(KEY, Mono.empty()).then(step.run()).then(locker.withLock(KEY, next.run())));

    var closed = CompletableFuture.runAsync(server::close, task -> new Thread(task).start());
    locker.shutdownAnnounced().block();

    step.assertContinuesWhile(() -> !closed.isDone());
    step.complete();
    next.assertContinuesWhile(ClientDisconnectTest::isHeld);
    next.complete();
    closed.join();
  }
}
