// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.actuate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.monolock.Lock;
import io.monolock.LockObserver;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.WebApp;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.health.contributor.CompositeReactiveHealthContributor;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.ReactiveHealthContributor;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;

/** The health indicator and the locks endpoint. */
@ExtendWith(RedisExtension.class)
class ActuatorTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final LockOptions LONG_TTL = LockOptions.of(Duration.ofSeconds(60));

  @SpringBootConfiguration
  @EnableAutoConfiguration
  static class ActuatorApp {}

  private static WebApp app;

  @BeforeAll
  static void start(RedisServer server) {
    app =
        WebApp.start(
            ActuatorApp.class,
            server,
            "management.endpoints.web.exposure.include=health,locks",
            "management.endpoint.health.show-details=always");
  }

  @AfterAll
  static void stop() {
    app.close();
  }

  private static ReactiveLocker locker() {
    return app.bean(ReactiveLocker.class);
  }

  @Test
  void healthShowsTopologyAndRoundTrip() {
    app.client()
        .get()
        .uri("/actuator/health/monolock")
        .exchange()
        .expectStatus()
        .isOk()
        .expectBody()
        .jsonPath("$.status")
        .isEqualTo("UP")
        .jsonPath("$.details.topology")
        .isEqualTo("standalone")
        .jsonPath("$.details.wakeUps")
        .exists()
        .jsonPath("$.details.roundTripMillis")
        .isNumber();
  }

  @Test
  void heldAndAwaitedLocksAreListedWithoutTokens() {
    Lock lock = locker().acquire("order:42", LONG_TTL).block(TIMEOUT);
    Disposable waiter = locker().acquire("order:42", LONG_TTL).subscribe(late -> {}, e -> {});
    await()
        .untilAsserted(
            () ->
                app.client()
                    .get()
                    .uri("/actuator/locks")
                    .exchange()
                    .expectStatus()
                    .isOk()
                    .expectBody()
                    .jsonPath("$.locks.length()")
                    .isEqualTo(2));
    String body =
        app.client()
            .get()
            .uri("/actuator/locks")
            .exchange()
            .expectBody(String.class)
            .returnResult()
            .getResponseBody();
    assertThat(body)
        .contains("\"state\":\"held\"", "\"state\":\"waiting\"", "\"keys\":[\"order:42\"]")
        .contains("\"mode\":\"exclusive\"")
        .containsPattern("\"locker\":\"monolockLocker\"")
        .containsPattern("\"ageMillis\":\\d+,\"remainingMillis\":[1-5]\\d{4}\\b")
        .doesNotContain(lock.token());
    waiter.dispose();
    lock.release().block(TIMEOUT);
    await()
        .untilAsserted(
            () ->
                app.client()
                    .get()
                    .uri("/actuator/locks")
                    .exchange()
                    .expectBody()
                    .json("{\"locks\": []}"));
  }

  private static Health health(LockStore store, Duration timeout) {
    return new StoreHealthIndicator(
            new StoreHealthCheck(store, timeout, new DefaultListableBeanFactory()))
        .health()
        .block(TIMEOUT);
  }

  @Test
  void healthIsDownWhenStoreFails() {
    LockStore store = InMemoryLockStore.create();
    assertThat(health(store, TIMEOUT).getStatus()).isEqualTo(Status.UP);
    store.close().block(TIMEOUT);
    assertThat(health(store, TIMEOUT).getStatus()).isEqualTo(Status.DOWN);
  }

  @Test
  void healthIsDownWhenStoreTimesOut() {
    LockStore store = mock(LockStore.class);
    when(store.health()).thenReturn(Mono.never());
    Health health = health(store, Duration.ofMillis(20));
    assertThat(health.getStatus()).isEqualTo(Status.DOWN);
    assertThat(health.getDetails().get("error").toString()).contains("no answer within 20 ms");
  }

  @Test
  void healthIsUnknownWhenStoreReportsNothing() {
    LockStore store = mock(LockStore.class);
    when(store.health()).thenReturn(Mono.empty());
    assertThat(health(store, TIMEOUT).getStatus()).isEqualTo(Status.UNKNOWN);
  }

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  MonolockAutoConfiguration.class,
                  HealthAutoConfiguration.class,
                  EndpointAutoConfiguration.class))
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  @Test
  void eachStoreHasItsOwnHealthContributor() {
    runner
        .withBean(
            "other",
            LockStore.class,
            InMemoryLockStore::create,
            definition -> definition.setPrimary(true))
        .run(
            context ->
                assertThat(context.getBean(CompositeReactiveHealthContributor.class).stream())
                    .extracting(entry -> entry.name())
                    .containsExactlyInAnyOrder("store", "other"));
  }

  @Test
  void healthIndicatorCanBeDisabled() {
    runner
        .withPropertyValues("management.health.monolock.enabled=false")
        .run(context -> assertThat(context).doesNotHaveBean(ReactiveHealthContributor.class));
  }

  private record IdRecorder(Set<Long> ids) implements LockObserver {
    @Override
    public void acquired(long id, Set<String> keys, Duration waited, int attempts) {
      ids.add(id);
    }
  }

  @Configuration(proxyBeanMethods = false)
  static class AdditionalLockers {
    @Bean(defaultCandidate = false)
    ReactiveLocker reports(ReactiveLocker.Builder builder) {
      return builder.build();
    }

    @Bean(defaultCandidate = false)
    ReactiveLocker reentrant(ReactiveLocker monolockLocker) {
      return ReentrantLocker.wrap(monolockLocker);
    }
  }

  @Test
  void locksOfAllLockersAreListedOnceWithObserverIds() {
    Set<Long> ids = ConcurrentHashMap.newKeySet();
    runner
        .withUserConfiguration(AdditionalLockers.class)
        .withBean(LockObserver.class, () -> new IdRecorder(ids))
        .withPropertyValues("management.endpoints.web.exposure.include=locks")
        .run(
            context -> {
              for (String name : List.of("monolockLocker", "reports", "reentrant")) {
                context.getBean(name, ReactiveLocker.class).acquire(name, LONG_TTL).block(TIMEOUT);
              }
              await().atMost(TIMEOUT).until(() -> ids.size() == 3);
              assertThat(context.getBean(LocksEndpoint.class).locks().locks())
                  .extracting(LocksEndpoint.LockInUse::id)
                  .containsExactlyInAnyOrderElementsOf(ids);
            });
  }

  @Test
  void endpointExistsOnlyIfExposed() {
    runner.run(context -> assertThat(context).doesNotHaveBean(LocksEndpoint.class));
    runner
        .withPropertyValues("management.endpoints.web.exposure.include=locks")
        .run(context -> assertThat(context).hasSingleBean(LocksEndpoint.class));
  }

  @Test
  void warningsAreShownWhileHealthStaysUp() {
    LockStore store = mock(LockStore.class);
    when(store.health()).thenReturn(InMemoryLockStore.create().health());
    for (Flux<String> end :
        List.<Flux<String>>of(
            Flux.empty(), Flux.never(), Flux.error(new IllegalStateException()))) {
      when(store.warnings()).thenReturn(Flux.just("evicts keys").concatWith(end));
      StepVerifier.withVirtualTime(
              () ->
                  new StoreHealthIndicator(
                          new StoreHealthCheck(store, TIMEOUT, new DefaultListableBeanFactory()))
                      .health())
          .thenAwait(TIMEOUT)
          .assertNext(
              health -> {
                assertThat(health.getStatus()).isEqualTo(Status.UP);
                assertThat(health.getDetails()).containsEntry("warnings", List.of("evicts keys"));
              })
          .expectComplete()
          .verify(TIMEOUT);
    }
  }

  private static LockStore fullStore() {
    return new DelegatingLockStore(InMemoryLockStore.create()) {
      @Override
      public Mono<Grant> acquire(AcquireRequest request) {
        return Mono.error(new StoreFailure(StoreProblem.Reason.SERVER_STATE, true, "OOM", null));
      }
    };
  }

  @Test
  void failedAcquisitionOfProxiedLockerOnDecoratorIsShown() {
    ReactiveLocker locker =
        (ReactiveLocker)
            new ProxyFactory(ReentrantLocker.wrap(ReactiveLocker.create(fullStore()))).getProxy();

    runner
        .withBean("reports", ReactiveLocker.class, () -> locker)
        .run(
            context -> {
              locker.tryAcquire("a").onErrorComplete().block(TIMEOUT);

              assertThat(
                      context
                          .getBean(StoreHealthIndicator.class)
                          .health()
                          .block(TIMEOUT)
                          .getDetails())
                  .containsEntry(
                      "warnings", List.of("Locker 'reports': An acquisition has failed: OOM"));
            });
  }

  @Test
  void failedAcquisitionIsShownForItsOwnStore() {
    LockStore full = fullStore();

    runner
        .withBean("full", LockStore.class, () -> full, bean -> bean.setPrimary(true))
        .run(
            context -> {
              context
                  .getBean(ReactiveLocker.class)
                  .tryAcquire("a")
                  .onErrorComplete()
                  .block(TIMEOUT);
              var beans = context.getBeanFactory();

              assertThat(new StoreHealthCheck(full, TIMEOUT, beans).details().block(TIMEOUT))
                  .containsEntry("warnings", List.of("An acquisition has failed: OOM"));
              assertThat(
                      new StoreHealthCheck(
                              context.getBean("store", LockStore.class), TIMEOUT, beans)
                          .details()
                          .block(TIMEOUT))
                  .doesNotContainKey("warnings");
            });
  }

  @Test
  void forceReleaseIsDisabledByDefault() {
    Lock lock = locker().acquire("kept", LONG_TTL).block(TIMEOUT);

    app.client()
        .delete()
        .uri("/actuator/locks?key=kept")
        .exchange()
        .expectStatus()
        .isForbidden()
        .expectBody(String.class)
        .value(body -> assertThat(body).contains("monolock.endpoint.force-release-enabled"));

    assertThat(lock.release().block(TIMEOUT)).isTrue();
  }

  @Test
  void slowScanReturnsTruncatedListing() {
    ReactiveLocker slow = mock(ReactiveLocker.class);
    when(slow.list("order:")).thenReturn(Flux.never());

    StepVerifier.withVirtualTime(() -> StoredLocks.list(slow, "order:", 1, null))
        .thenAwait(TIMEOUT)
        .expectNext(new StoredLocks.Listing(List.of(), true, null))
        .expectComplete()
        .verify(TIMEOUT);
  }
}
