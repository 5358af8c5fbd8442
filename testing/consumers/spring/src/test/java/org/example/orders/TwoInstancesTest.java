// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.http.client.ReactorResourceFactory;
import org.springframework.http.client.reactive.JdkClientHttpConnector;
import org.springframework.test.web.reactive.server.WebTestClient;
import reactor.core.publisher.Mono;

/** Two instances on one Redis: the first runs on WebFlux, the second on Spring MVC. */
class TwoInstancesTest {

  /** Stopping a Netty server would stop the event loops of every server in this JVM. */
  private static final String WITHOUT_SERVER = "--spring.main.web-application-type=none";

  private static RedisServer redis;
  private static ConfigurableApplicationContext one;
  private static ConfigurableApplicationContext two;

  @BeforeAll
  static void start() {
    redis = RedisServer.start();
    one = instance();
    two = instance("--spring.main.web-application-type=servlet");
  }

  @AfterAll
  static void stop() {
    two.close();
    one.close();
    redis.close();
  }

  private static ConfigurableApplicationContext instance(String... more) {
    String[] arguments = new String[more.length + 2];
    System.arraycopy(more, 0, arguments, 2, more.length);
    arguments[0] = "--server.port=0";
    arguments[1] = "--spring.data.redis.url=" + redis.uri();
    return new SpringApplicationBuilder(OrdersApplication.class)
        .initializers(TwoInstancesTest::useOwnEventLoops)
        .run(arguments);
  }

  /** On Spring Boot 4.0.0, closing any instance would stop the global ones, and so every server. */
  private static void useOwnEventLoops(ConfigurableApplicationContext context) {
    ReactorResourceFactory resources = new ReactorResourceFactory();
    resources.setUseGlobalResources(false);
    ((GenericApplicationContext) context)
        .registerBean(ReactorResourceFactory.class, () -> resources);
  }

  private static WebTestClient client(ConfigurableApplicationContext instance) {
    return WebTestClient.bindToServer(new JdkClientHttpConnector())
        .baseUrl("http://localhost:" + instance.getEnvironment().getProperty("local.server.port"))
        .responseTimeout(Duration.ofSeconds(30))
        .build();
  }

  private static ReactiveLocker locker(ConfigurableApplicationContext instance) {
    return instance.getBean(ReactiveLocker.class);
  }

  @Test
  void busyLockReturnsHttp423OnBothInstances() {
    Mono<Void> paidElsewhere =
        Mono.fromRunnable(
            () -> {
              for (var instance : List.of(one, two)) {
                client(instance)
                    .post()
                    .uri("/orders/42/payment")
                    .exchange()
                    .expectStatus()
                    .isEqualTo(423)
                    .expectHeader()
                    .exists("Retry-After")
                    .expectBody()
                    .jsonPath("$.title")
                    .isEqualTo("Locked");
              }
              client(one)
                  .get()
                  .uri("/actuator/locks")
                  .exchange()
                  .expectBody(String.class)
                  .value(text -> assertThat(text).contains("order:42"));
            });

    locker(one)
        .withLock(
            "order:42",
            paidElsewhere.subscribeOn(reactor.core.scheduler.Schedulers.boundedElastic()))
        .block(Duration.ofSeconds(60));

    client(two).post().uri("/orders/42/payment").exchange().expectStatus().isOk();
  }

  @Test
  void jobWithHoldAtLeastRunsOnce() {
    one.getBean(Orders.class).report().block(Duration.ofSeconds(30));
    two.getBean(Orders.class).report().block(Duration.ofSeconds(30));
    one.getBean(Orders.class).report().block(Duration.ofSeconds(30));

    assertThat(Orders.REPORTS).hasValue(1);
  }

  @Test
  void namedLockerDoesNotReplaceDefaultLocker() {
    assertThat(one.getBean(Orders.class).archive().block(Duration.ofSeconds(30)))
        .isEqualTo("archived");
    assertThat(locker(one).defaults().ttl()).isEqualTo(Duration.ofSeconds(20));
  }

  @Test
  void healthAndMetricsEndpointsAreExposed() {
    for (String page :
        new String[] {"health/monolock", "metrics/monolock.held", "metrics/monolock.skipped"}) {
      client(one).get().uri("/actuator/" + page).exchange().expectStatus().isOk();
    }
  }

  @Test
  void stoppedInstanceReleasesItsLocks() {
    ConfigurableApplicationContext three = instance(WITHOUT_SERVER);
    assertThat(locker(three).acquire("stopping").block(Duration.ofSeconds(30))).isNotNull();

    three.close();

    assertThat(locker(one).tryAcquire("stopping").blockOptional(Duration.ofSeconds(30)))
        .isPresent();
  }

  @Test
  void durationWithoutUnitFailsAtStartup() {
    assertThatThrownBy(() -> instance(WITHOUT_SERVER, "--monolock.ttl=30"))
        .hasStackTraceContaining("monolock.ttl must be a time with a unit");
  }

  @Test
  void healthFollowsTheStore() {
    for (var instance : List.of(one, two)) {
      client(instance)
          .get()
          .uri("/actuator/health/monolock")
          .exchange()
          .expectBody()
          .json("{status: 'UP', details: {topology: 'standalone'}}");
    }
    try (var three = instance("--spring.main.web-application-type=servlet")) {
      three.getBean(LockStore.class).close().block();
      client(three)
          .get()
          .uri("/actuator/health/monolock")
          .exchange()
          .expectBody()
          .json("{status: 'DOWN'}");
    }
  }

  @Test
  void everyInstanceListsHeldLock() {
    locker(one).acquire("listed", Duration.ofHours(1)).block();

    for (var instance : List.of(one, two)) {
      client(instance)
          .get()
          .uri("/actuator/locks?prefix=list")
          .exchange()
          .expectBody()
          .json("{locks: [{key: 'listed', mode: 'exclusive'}], truncated: false}");
      client(instance)
          .delete()
          .uri("/actuator/locks?key=listed")
          .exchange()
          .expectStatus()
          .isForbidden();
    }
  }
}
