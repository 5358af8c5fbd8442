// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.webflux.test.autoconfigure.WebFluxTest;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.stereotype.Service;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.web.reactive.server.WebTestClient;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;

/** The examples of how users test their own applications. */
class Snippets {

  @SpringBootApplication
  static class Shop {}

  @Service
  static class Orders {
    @Locked(keys = "'order:' + #id")
    Mono<String> pay(long id) {
      return Mono.just("paid");
    }
  }

  @RestController
  record OrderEndpoint(Orders orders) {
    @PostMapping("/payment")
    Mono<String> pay() {
      return orders.pay(42);
    }
  }

  @Nested
  @MonolockTest
  @Import(Orders.class)
  @TestPropertySource(properties = "monolock.wait-at-most=0s")
  class OrdersTest {

    @Test
    void payFailsWhileOrderIsLocked(@Autowired Orders orders, @Autowired ReactiveLocker locker) {
      Mono<String> second = locker.withLock("order:42", orders.pay(42));

      StepVerifier.create(second).verifyError(LockNotAcquiredException.class);
    }
  }

  @Service
  static class Jobs {
    @Locked(key = "report", onBusy = OnBusy.SKIP, holdAtLeast = "30m")
    Mono<String> report() {
      return Mono.just("written");
    }
  }

  @Nested
  @MonolockTest
  @Import(Jobs.class)
  class CachedContextTest {

    @BeforeEach
    void resetLocks(@Autowired InMemoryLockStore store) {
      store.clear();
    }

    @RepeatedTest(2)
    void jobRunsOnceInEachTest(@Autowired Jobs jobs, @Autowired InMemoryLockStore store) {
      ReactiveLocker otherInstance = ReactiveLocker.create(store);

      assertThat(jobs.report().block()).isEqualTo("written");
      assertThat(otherInstance.tryAcquire("report").block()).isNull();
    }
  }

  @Nested
  @MonolockTest
  class EmptyTest {

    @Test
    void sliceContainsLockerButNoApplicationBeans(@Autowired ApplicationContext context) {
      assertThat(context.getBeansOfType(Orders.class)).isEmpty();
      assertThat(context.getBeansOfType(ReactiveLocker.class)).hasSize(1);
    }
  }

  @Nested
  @WebFluxTest
  @AutoConfigureMonolock
  @Import(Orders.class)
  class OrderEndpointTest {

    @Test
    void paymentSucceedsAndReleasesLock(
        @Autowired WebTestClient client, @Autowired ReactiveLocker locker) {
      client.post().uri("/payment").exchange().expectStatus().isOk();

      StepVerifier.create(locker.inspect("order:42")).verifyComplete();
    }
  }
}
