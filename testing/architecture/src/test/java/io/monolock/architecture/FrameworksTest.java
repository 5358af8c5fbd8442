// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.monolock.test.RedisServer;
import java.io.File;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs each setup of the page "Without Spring" as two processes. */
@Tag("thorough")
@Tag("full")
@ParameterizedClass
@CsvSource({"netty, netty", "ktor, netty", "ktor, cio", "micronaut, netty", "quarkus, vertx"})
class FrameworksTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final List<String> ONE_PAYMENT = List.of("/charge/42", "/receipt/42");
  private static final Map<String, Path> PROJECTS = new HashMap<>();

  private final String framework;
  private final String engine;

  @AutoClose private final RedisServer redis = RedisServer.start();
  @AutoClose private final StubGateway gateway = new StubGateway();
  @AutoClose private PaymentService first;
  @AutoClose private PaymentService second;

  FrameworksTest(String framework, String engine) throws IOException {
    this.framework = framework;
    this.engine = engine;
  }

  /** This also runs the tests that a project has. */
  @BeforeAll
  static void build() throws Exception {
    ConsumerProjects projects = ConsumerProjects.ofThisBuild("frameworks");
    for (String name : List.of("netty", "ktor", "micronaut", "quarkus")) {
      Path project = projects.copy(name);
      projects.build(project, "verify");
      PROJECTS.put(name, project);
    }
  }

  @BeforeEach
  void start() throws IOException {
    first = launch(engine, Duration.ZERO);
    second = launch(engine, Duration.ZERO);
    first.awaitStarted(TIMEOUT);
    second.awaitStarted(TIMEOUT);
    await("the warm-up of both").atMost(TIMEOUT).until(() -> connections() >= 3);
  }

  private PaymentService launch(String server, Duration responseDelay) throws IOException {
    Path project = PROJECTS.get(framework);
    List<String> program =
        framework.equals("quarkus")
            ? List.of("-jar", "target/quarkus-app/quarkus-run.jar")
            : List.of("-Dengine=" + server, "-cp", classPath(project), "org.example.payments.Main");
    Path jdk = Path.of(System.getProperty("java.home"));
    return new PaymentService(jdk, project, program, redis.uri(), gateway.url(), responseDelay);
  }

  private static String classPath(Path project) throws IOException {
    return "target/classes"
        + File.pathSeparator
        + Files.readString(project.resolve("target/classpath"));
  }

  private long connections() {
    return redis.commandAsString("CLIENT", "LIST").lines().count();
  }

  @Test
  void contendingRequestsDoNotOverlap() throws Exception {
    List<CompletableFuture<Integer>> statuses =
        IntStream.range(0, 10).mapToObj(i -> payWhenFree(i % 2 == 0 ? first : second)).toList();
    awaitCharge(42);
    gateway.answer(42);

    for (CompletableFuture<Integer> status : statuses) {
      assertThat(statusOf(status)).isEqualTo(200);
    }
    assertThat(gateway.calls(42))
        .isEqualTo(Collections.nCopies(10, ONE_PAYMENT).stream().flatMap(List::stream).toList());
  }

  private static CompletableFuture<Integer> payWhenFree(PaymentService service) {
    return service
        .pay(42)
        .thenCompose(
            status ->
                status == 423 ? payWhenFree(service) : CompletableFuture.completedFuture(status));
  }

  @Test
  void orderIsChargedOnceIfClientDisconnectsAndRetries() throws Exception {
    disconnectDuringPayment();
    List<CompletableFuture<Integer>> retries = List.of(payWhenFree(first), payWhenFree(second));
    assertThat(statusOf(second.pay(42))).as(first::log).isEqualTo(423);

    gateway.answer(42);

    for (CompletableFuture<Integer> retry : retries) {
      assertThat(statusOf(retry)).isEqualTo(200);
    }
    assertThat(gateway.chargesWhileUnpaid(42)).isOne();
  }

  @Test
  @SuppressWarnings("try")
  void disconnectEndsWaitForLock() throws Exception {
    assumeFalse(framework.equals("micronaut"), "This server does not cancel a request");
    redis.command("SET", "lock:order:42", "another holder", "EX", "3600");

    try (Socket connection = first.postOnOwnConnection("/quotes/42")) {
      awaitLockCalls(1);
    }

    awaitLockCalls(0);
  }

  private void awaitLockCalls(int count) {
    await().atMost(TIMEOUT).until(() -> first.get("/quotes/calls").get(), ("" + count)::equals);
  }

  /** A drain can end at the release, which a response follows at once or after further work. */
  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void paymentFinishesAndIsAnsweredAfterSigterm(int secondsAfterRelease) throws Exception {
    first.close();
    String server = engine.equals("cio") ? "cio-with-grace-period" : engine;
    first = launch(server, Duration.ofSeconds(secondsAfterRelease));
    first.awaitStarted(TIMEOUT);
    CompletableFuture<Integer> response = first.pay(42);
    awaitCharge(42);

    assertPaymentSurvivesSigterm();
    assertThat(statusOf(response)).as(first::log).isEqualTo(200);
  }

  @Test
  void paymentThatStartsDuringDrainFinishes() throws Exception {
    assumeFalse(
        engine.equals("cio") || framework.equals("micronaut"),
        "This server accepts no connection during the drain");
    CompletableFuture<Integer> unusedEarly = first.pay(41);
    awaitCharge(41);
    first.terminate();
    assertThat(statusOf(second.pay(41))).isEqualTo(423);
    CompletableFuture<Integer> unusedLate = first.pay(42);
    awaitCharge(42);

    gateway.answer(41);

    // Further payments would extend the shutdown beyond twice the close timeout.
    gateway.answer(43);
    await().atMost(TIMEOUT).until(() -> statusOf(first.pay(43)) == 503);
    assertThat(statusOf(first.post("/quotes/42"))).as("the status of another route").isEqualTo(503);
    assertPaymentFinishesBeforeExit();
  }

  /** A server's graceful shutdown waits only for requests whose client is still there. */
  @Test
  void paymentFinishesAfterDisconnectAndSigterm() throws Exception {
    disconnectDuringPayment();
    assertThat(statusOf(second.pay(42))).isEqualTo(423);

    assertPaymentSurvivesSigterm();
  }

  @Test
  void mutinyBridgeWorksWithoutVertxContext() throws Exception {
    assumeTrue(framework.equals("quarkus"), "Only Quarkus has this bridge");

    assertThat(statusOf(first.post("/quotes/on-own-thread"))).isEqualTo(200);
  }

  private void disconnectDuringPayment() throws IOException {
    Socket connection = first.postOnOwnConnection(PaymentService.paymentRoute(42));
    try {
      awaitCharge(42);
    } finally {
      connection.close();
    }
  }

  private void assertPaymentSurvivesSigterm() throws Exception {
    first.terminate();
    assertPaymentFinishesBeforeExit();
  }

  private void assertPaymentFinishesBeforeExit() throws Exception {
    // Each refusal takes two seconds. These and the next outlast the grace periods of the servers.
    for (int refusal = 0; refusal < 2; refusal++) {
      assertThat(statusOf(second.pay(42))).as(first::log).isEqualTo(423);
    }
    assertKeyStaysBusyUntilPaymentFinishes();
    await().atMost(TIMEOUT).until(first::hasExited);
    assertThat(first.log())
        .doesNotContain("is still running", "was shut down while", "after it was cancelled");
  }

  private void assertKeyStaysBusyUntilPaymentFinishes() throws Exception {
    assertThat(statusOf(second.pay(42))).as(first::log).isEqualTo(423);
    gateway.answer(42);

    // The key would expire after 30 seconds.
    await()
        .atMost(Duration.ofSeconds(15))
        .untilAsserted(
            () -> {
              assertThat(gateway.calls(42)).as(first::log).isEqualTo(ONE_PAYMENT);
              assertThat(redis.commandAsLong("EXISTS", "lock:order:42")).isZero();
            });
  }

  private void awaitCharge(long order) {
    await().atMost(TIMEOUT).until(() -> !gateway.calls(order).isEmpty());
  }

  private static int statusOf(CompletableFuture<Integer> response) throws Exception {
    return response.get(TIMEOUT.toSeconds(), SECONDS);
  }
}
