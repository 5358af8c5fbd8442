// SPDX-License-Identifier: Apache-2.0
package io.monolock.architecture;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs a Spring Boot application as users deploy it: with {@code java -jar}, as two processes. One
 * test takes them through all steps, because starting them takes most of the time.
 */
@Tag("thorough")
class ExecutableJarTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final Path JDK =
      Path.of(System.getProperty("deploy.jdk", System.getProperty("java.home")));

  /** The order that the scheduled job pays. */
  private static final long SUBSCRIPTION = 0;

  private static Path project;

  @AutoClose private final RedisServer redis = RedisServer.builder().persistent().start();
  @AutoClose private final StubGateway gateway = new StubGateway();
  @AutoClose private PaymentService first;
  @AutoClose private PaymentService second;

  ExecutableJarTest() throws IOException {}

  @BeforeAll
  static void build() throws Exception {
    ConsumerProjects projects = ConsumerProjects.ofThisBuild("executable-jar");
    project = projects.copy("executable");
    projects.build(project, "package");
  }

  @ParameterizedTest(name = "lazy initialization: {0}")
  @ValueSource(booleans = {false, true})
  void applicationWorksFromStartToSigterm(boolean lazy) throws Exception {
    first = launch(lazy, true);
    second = launch(lazy, false);
    first.awaitStarted(TIMEOUT);
    second.awaitStarted(TIMEOUT);

    assertRequestsExcludeEachOther(41);
    assertRetryWaitsForCancelledSuspendHandler(44);
    assertPaymentFinishesAfterDisconnect(45);
    assertJobRunsInOneProcessAtATime();
    assertLockSurvivesRedisRestart(42);
    for (PaymentService service : List.of(first, second)) {
      assertEveryThreadFindsResources(service);
    }
    assertPaymentFinishesAfterSigterm(43);
    awaitFurtherRunsOfJob();
  }

  /** With more processors, Reactor has more threads that it starts only on demand. */
  private PaymentService launch(boolean lazy, boolean finishesOnDisconnect) throws IOException {
    List<String> program =
        List.of(
            "-XX:ActiveProcessorCount=8",
            "-jar",
            "target/billing.jar",
            "--spring.main.lazy-initialization=" + lazy,
            "--monolock.web.finish-on-disconnect=" + finishesOnDisconnect);
    return new PaymentService(JDK, project, program, redis.uri(), gateway.url(), Duration.ZERO);
  }

  private void assertRequestsExcludeEachOther(long order) throws Exception {
    List<CompletableFuture<Integer>> payments =
        IntStream.range(0, 10).mapToObj(i -> (i % 2 == 0 ? first : second).pay(order)).toList();
    awaitCharge(order);
    assertBusy(first, order);
    assertBusy(second, order);
    gateway.answer(order);

    for (CompletableFuture<Integer> payment : payments) {
      assertThat(resultOf(payment)).isEqualTo(200);
    }
    assertThat(consecutivePayments(order)).isEqualTo(10);
  }

  @SuppressWarnings("try")
  private void assertRetryWaitsForCancelledSuspendHandler(long order) throws Exception {
    String route = "/orders/" + order + "/checkout";
    try (var connection = second.postOnOwnConnection(route)) {
      awaitCharge(order);
    }
    await()
        .atMost(TIMEOUT)
        .until(() -> second.log().contains("Checkout " + order + " was cancelled"));
    assertBusy(first, order);

    CompletableFuture<Integer> retry = first.post(route);
    gateway.answer(order);

    assertThat(resultOf(retry)).as(first::log).isEqualTo(200);
    assertThat(consecutivePayments(order)).isEqualTo(2);
  }

  @SuppressWarnings("try")
  private void assertPaymentFinishesAfterDisconnect(long order) throws Exception {
    try (var connection = first.postOnOwnConnection(PaymentService.paymentRoute(order))) {
      awaitCharge(order);
    }
    CompletableFuture<Integer> retry = second.pay(order);
    assertBusy(second, order);
    gateway.answer(order);

    assertThat(resultOf(retry)).as(second::log).isEqualTo(200);
    assertThat(gateway.chargesWhileUnpaid(order)).isOne();
  }

  /** The first run waits for the gateway until the other process has skipped a run. */
  private void assertJobRunsInOneProcessAtATime() {
    awaitCharge(SUBSCRIPTION);
    await().atMost(TIMEOUT).until(() -> hasSkipped(first) || hasSkipped(second));
    assertThat(gateway.calls(SUBSCRIPTION)).hasSize(1);
    gateway.answer(SUBSCRIPTION);

    awaitFurtherRunsOfJob();
  }

  private static boolean hasSkipped(PaymentService service) throws Exception {
    return resultOf(service.get("/actuator/metrics/monolock.skipped"))
        .matches(".*\"value\":[1-9].*");
  }

  private void assertLockSurvivesRedisRestart(long order) throws Exception {
    CompletableFuture<Integer> payment = first.pay(order);
    awaitCharge(order);

    redis.stop();
    awaitHealth("DOWN");
    assertThat(quote(second, order)).isEqualTo(503);
    redis.restart();
    awaitHealth("UP");

    assertPaymentKeepsKeyAndFinishes(payment, order);
    awaitFurtherRunsOfJob();
  }

  private void awaitHealth(String status) {
    for (PaymentService service : List.of(first, second)) {
      await()
          .atMost(TIMEOUT)
          .untilAsserted(
              () ->
                  assertThat(resultOf(service.get("/actuator/health/monolock")))
                      .contains("\"status\":\"" + status + "\""));
    }
  }

  private static void assertEveryThreadFindsResources(PaymentService service) throws Exception {
    assertThat(resultOf(service.get("/resource/lookups")))
        .contains("parallel-8 ", "boundedElastic-")
        .doesNotContain("missing");

    List<String> threads = resultOf(service.get("/resource/threads")).lines().toList();
    for (String kind :
        List.of("monolock-", "lettuce-", "-http-", "parallel-", "boundedElastic-", "scheduling-")) {
      assertThat(threads)
          .filteredOn(thread -> thread.contains(kind))
          .as(kind)
          .isNotEmpty()
          .allMatch(thread -> thread.endsWith(" found"));
    }
  }

  private void assertPaymentFinishesAfterSigterm(long order) throws Exception {
    CompletableFuture<Integer> payment = first.pay(order);
    awaitCharge(order);

    first.terminate();
    await().atMost(TIMEOUT).until(() -> first.log().contains("Commencing graceful shutdown"));

    assertPaymentKeepsKeyAndFinishes(payment, order);
    await().atMost(TIMEOUT).until(first::hasExited);
    assertThat(first.log()).doesNotContain("is still running", "was shut down while");
  }

  /** The second payment needs a release, because it does not wait as long as the TTL. */
  private void assertPaymentKeepsKeyAndFinishes(CompletableFuture<Integer> payment, long order)
      throws Exception {
    assertBusy(second, order);
    gateway.answer(order);

    assertThat(resultOf(payment)).as(first::log).isEqualTo(200);
    assertThat(resultOf(second.pay(order))).as(second::log).isEqualTo(200);
    assertThat(consecutivePayments(order)).isEqualTo(2);
  }

  /** A quote gets 503 if its short wait ends before Redis has answered. */
  private static void assertBusy(PaymentService service, long order) {
    int status = await().atMost(TIMEOUT).until(() -> quote(service, order), each -> each != 503);
    assertThat(status).as(service::log).isEqualTo(423);
  }

  private static int quote(PaymentService service, long order) throws Exception {
    return resultOf(service.post("/orders/" + order + "/quote"));
  }

  private void awaitFurtherRunsOfJob() {
    int before = consecutivePayments(SUBSCRIPTION);
    await().atMost(TIMEOUT).until(() -> consecutivePayments(SUBSCRIPTION) >= before + 3);
  }

  /** Counts an order's finished payments, and fails if any two have overlapped. */
  private int consecutivePayments(long order) {
    List<String> calls = gateway.calls(order);
    for (int i = 0; i < calls.size(); i++) {
      assertThat(calls.get(i)).as("%s", calls).startsWith(i % 2 == 0 ? "/charge" : "/receipt");
    }
    return calls.size() / 2;
  }

  private void awaitCharge(long order) {
    await().atMost(TIMEOUT).until(() -> !gateway.calls(order).isEmpty());
  }

  private static <T> T resultOf(CompletableFuture<T> response) throws Exception {
    return response.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }
}
