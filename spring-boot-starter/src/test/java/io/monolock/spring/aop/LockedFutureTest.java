// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.micrometer.context.ContextRegistry;
import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.store.LockStore;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.test.util.AopTestUtils;
import reactor.core.publisher.Hooks;

/** A locked method that returns a future holds its lock until the future completes. */
class LockedFutureTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private static final ThreadLocal<String> TENANT = new ThreadLocal<>();

  private final ApplicationContextRunner runner =
      Runners.withLockedSupport()
          .withPropertyValues("monolock.wait-at-most=0s")
          .withBean("store", LockStore.class, InMemoryLockStore::create);

  static class Orders {

    final CompletableFuture<String> outcome = new CompletableFuture<>();

    @Locked(keys = "'order:' + #id", finishOnCancel = false)
    CompletableFuture<String> pay(long id) {
      return outcome;
    }

    @Locked(keys = "'order:' + #id", onBusy = OnBusy.SKIP)
    CompletionStage<String> payUnlessBusy(long id) {
      return CompletableFuture.completedStage("paid");
    }

    @Locked(keys = "'order:' + #id")
    CompletableFuture<String> throwing(long id) throws Exception {
      throw new IOException("no payment");
    }

    @Locked(keys = "'order:' + #id")
    CompletableFuture<String> returningNull(long id) {
      return null;
    }

    @Locked(key = "tenant")
    CompletableFuture<String> tenant() {
      return CompletableFuture.completedFuture(TENANT.get());
    }

    @Locked(keys = "#id")
    CompletableFuture<String> lockOn(String id) {
      return CompletableFuture.completedFuture("paid");
    }
  }

  private interface Scenario {
    void run(Orders orders, Orders target, ReactiveLocker locker) throws Exception;
  }

  private void withOrders(Scenario scenario) {
    runner
        .withBean(Orders.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              Orders orders = context.getBean(Orders.class);
              scenario.run(
                  orders,
                  AopTestUtils.getTargetObject(orders),
                  context.getBean(ReactiveLocker.class));
            });
  }

  private static boolean isHeld(ReactiveLocker locker) {
    return Boolean.TRUE.equals(locker.inspect("order:42").hasElement().block(TIMEOUT));
  }

  private static void assertFailsWith(
      CompletionStage<?> future, Class<? extends Throwable> type, String message) {
    assertThatThrownBy(() -> future.toCompletableFuture().get(20, TimeUnit.SECONDS))
        .cause()
        .isInstanceOf(type)
        .hasMessageContaining(message);
  }

  @Test
  void lockIsHeldUntilFutureCompletes() {
    withOrders(
        (orders, target, locker) -> {
          CompletableFuture<String> payment = orders.pay(42);
          await().until(() -> target.outcome.getNumberOfDependents() > 0 && isHeld(locker));
          assertFailsWith(orders.pay(42), LockNotAcquiredException.class, "order:42");
          target.outcome.complete("paid");
          assertThat(payment.get(20, TimeUnit.SECONDS)).isEqualTo("paid");
          assertThat(isHeld(locker)).isFalse();
        });
  }

  @Test
  void cancellingFutureCancelsWorkAndReleasesLock() {
    withOrders(
        (orders, target, locker) -> {
          CompletableFuture<String> payment = orders.pay(42);
          await().until(() -> target.outcome.getNumberOfDependents() > 0 && isHeld(locker));
          assertThat(payment.cancel(true)).isTrue();
          await().until(() -> target.outcome.isCancelled() && !isHeld(locker));
        });
  }

  @Test
  void errorsFailReturnedFuture() {
    withOrders(
        (orders, target, locker) -> {
          assertFailsWith(orders.throwing(42), IOException.class, "no payment");
          assertFailsWith(
              orders.returningNull(42), IllegalStateException.class, "must not return null");
          assertFailsWith(orders.lockOn(""), IllegalArgumentException.class, "got an empty string");
          assertThat(isHeld(locker)).isFalse();
        });
  }

  /** Without a lock, the method would run on the caller's thread and see them too. */
  @Test
  void methodSeesCallerThreadLocals() {
    Hooks.enableAutomaticContextPropagation();
    ContextRegistry.getInstance().registerThreadLocalAccessor("tenant", TENANT);
    try {
      withOrders(
          (orders, target, locker) -> {
            TENANT.set("acme");
            assertThat(orders.tenant().get(20, TimeUnit.SECONDS)).isEqualTo("acme");
          });
    } finally {
      TENANT.remove();
      ContextRegistry.getInstance().removeThreadLocalAccessor("tenant");
      Hooks.disableAutomaticContextPropagation();
    }
  }

  @Test
  void skippedCallCompletesWithNull() {
    withOrders(
        (orders, target, locker) -> {
          Lock lock = locker.acquire("order:42", TIMEOUT).block(TIMEOUT);
          assertThat(orders.payUnlessBusy(42).toCompletableFuture().get(20, TimeUnit.SECONDS))
              .isNull();
          assertThat(lock.release().block(TIMEOUT)).isTrue();
          assertThat(orders.payUnlessBusy(42).toCompletableFuture().get(20, TimeUnit.SECONDS))
              .isEqualTo("paid");
        });
  }
}
