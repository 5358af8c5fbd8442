// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples.shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.reactive.function.client.WebClient;
import reactor.core.publisher.Mono;

/** Tests the shop over real HTTP, with some buyers that disconnect early. */
@SpringBootTest(
    webEnvironment = WebEnvironment.RANDOM_PORT,
    properties = {"monolock.wait-at-most=30s", "monolock.command-timeout=30s"})
@Tag("thorough")
class TicketShopTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final int BUYERS = 200;
  private static final double DISCONNECT_RATIO = 0.3;

  @Autowired private RedisServer redis;
  @Autowired private Shop settings;
  @LocalServerPort private int port;

  private WebClient shop() {
    return WebClient.create("http://localhost:" + port);
  }

  private static Seats.Sales sales(WebClient shop, String show) {
    return Objects.requireNonNull(
        shop.get().uri("/sales/" + show).retrieve().bodyToMono(Seats.Sales.class).block(TIMEOUT));
  }

  /** Counts the visits by outcome. */
  private static Map<Visit.End, Long> countOutcomes(List<Visit> visits) {
    return visits.stream().collect(Collectors.groupingBy(Visit::end, Collectors.counting()));
  }

  private void awaitFree(String show) {
    await()
        .atMost(TIMEOUT)
        .until(() -> redis.commandAsLong("EXISTS", "ticket-shop:lock:show:" + show) == 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"annotated", "functional", "suspend"})
  void disconnectingBuyersCauseNoDoubleSaleOrLeakedLock(String boxOffice) {
    String show = "crowded-" + boxOffice;

    List<Visit> visits =
        Objects.requireNonNull(
            new Buyers(List.of(shop()), BUYERS, DISCONNECT_RATIO)
                .buy(boxOffice, show)
                .block(TIMEOUT));

    assertThat(visits).hasSize(BUYERS);
    assertThat(countOutcomes(visits))
        .containsKeys(Visit.End.SERVED, Visit.End.LEFT)
        .doesNotContainKey(Visit.End.FAILED);
    awaitFree(show);
    Seats.Sales sales = sales(shop(), show);
    long served = countOutcomes(visits).get(Visit.End.SERVED);
    assertThat(sales.soldTwice()).isZero();
    assertThat(sales.sold()).isBetween(served, (long) settings.seats());
  }

  @Test
  void seatsAreSoldTwiceWithoutLock() {
    new Buyers(List.of(shop()), BUYERS, 0).buy("unlocked", "crowded").block(TIMEOUT);

    assertThat(sales(shop(), "crowded").soldTwice()).isPositive();
  }

  @Test
  void refusedBuyerGets423WithRetryAfterAndNoLockDetails() {
    try (ConfigurableApplicationContext nonWaiting = anotherInstance("0s")) {
      for (String boxOffice : List.of("annotated", "functional", "suspend")) {
        redis.command(
            "SET", "ticket-shop:lock:show:taken", "a-token-of-another-process", "PX", "600000");

        ResponseEntity<String> response = requestLockedShow(client(nonWaiting), boxOffice);

        assertThat(response.getStatusCode()).isEqualTo(HttpStatus.LOCKED);
        assertThat(response.getHeaders().getFirst(HttpHeaders.RETRY_AFTER))
            .matches(
                seconds -> Integer.parseInt(seconds) >= 540 && Integer.parseInt(seconds) <= 600);
        assertThat(response.getBody()).doesNotContain("show:taken", "a-token");
      }
    }
  }

  private ConfigurableApplicationContext anotherInstance(String waitAtMost) {
    return new SpringApplicationBuilder(TicketShop.class)
        .run(
            "--server.port=0",
            "--spring.data.redis.url=" + redis.uri(),
            "--monolock.command-timeout=30s",
            "--monolock.wait-at-most=" + waitAtMost);
  }

  private static WebClient client(ConfigurableApplicationContext instance) {
    return WebClient.create(
        "http://localhost:" + instance.getEnvironment().getProperty("local.server.port"));
  }

  private ResponseEntity<String> requestLockedShow(WebClient shop, String boxOffice) {
    return Objects.requireNonNull(
        shop.post()
            .uri("/" + boxOffice + "/taken/ann")
            .retrieve()
            .onStatus(status -> true, response -> Mono.empty())
            .toEntity(String.class)
            .block(TIMEOUT));
  }

  @Test
  void twoInstancesSellNoSeatTwice() {
    try (ConfigurableApplicationContext other = anotherInstance("500ms")) {
      WebClient otherShop = client(other);

      List<Visit> visits =
          Objects.requireNonNull(
              new Buyers(List.of(shop(), otherShop), BUYERS, DISCONNECT_RATIO)
                  .buy("annotated", "shared")
                  .block(TIMEOUT));

      assertThat(countOutcomes(visits))
          .containsKey(Visit.End.SERVED)
          .doesNotContainKey(Visit.End.FAILED);
      awaitFree("shared");
      assertThat(sales(otherShop, "shared").soldTwice()).isZero();
    }
  }

  @Test
  void rushPrintsOneRowPerBoxOffice() {
    List<String> lines = new ArrayList<>();

    Boolean soldTwice =
        new Rush(shop(), new Buyers(List.of(shop()), 20, 0), lines::add).run().block(TIMEOUT);

    assertThat(soldTwice).isFalse();
    assertThat(lines).hasSize(5);
    assertThat(lines.get(0)).contains("423s").contains("sold twice");
    assertThat(lines.get(1)).startsWith("unlocked");
    assertThat(lines.subList(2, 5)).allMatch(line -> line.endsWith(" 0"));
  }
}
