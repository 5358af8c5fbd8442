// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.fallback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.springframework.transaction.support.TransactionSynchronizationManager.isActualTransactionActive;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockStoreException;
import io.monolock.blocking.BlockingLock;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.spring.metrics.MetricsAutoConfiguration;
import io.monolock.test.RedisServer;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.annotation.AliasFor;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** Runs the examples of fallbacks and of an application's own annotation. */
@SuppressWarnings("unused") // Fallbacks are called by reflection.
class Snippets {

  @AutoClose final RedisServer server = RedisServer.start();

  private final MeterRegistry meters = new SimpleMeterRegistry();
  private final PlatformTransactionManager manager =
      new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  AopAutoConfiguration.class,
                  LockedAutoConfiguration.class,
                  MetricsAutoConfiguration.class,
                  MonolockAutoConfiguration.class))
          .withPropertyValues("monolock.redis.url=" + server.uri(), "monolock.command-timeout=20s")
          .withUserConfiguration(App.class)
          .withBean(MeterRegistry.class, () -> meters)
          .withBean(PlatformTransactionManager.class, () -> manager)
          .withBean(Shop.class);

  @EnableTransactionManagement
  @EnableResilientMethods
  static class App {}

  static class OrderBusyException extends RuntimeException {
    OrderBusyException(long id) {
      super("order " + id);
    }
  }

  @Retention(RetentionPolicy.RUNTIME)
  @Locked(waitAtMost = "3s")
  public @interface DistributedLock {
    @AliasFor(annotation = Locked.class, attribute = "keys")
    String key();

    @AliasFor(annotation = Locked.class)
    String fallback() default "";
  }

  static class Shop {
    private int fallbacks;

    @Locked(keys = "'order:' + #id", waitAtMost = "0s", fallback = "withoutLock")
    Mono<String> invoice(long id) {
      return render(id);
    }

    private Mono<String> withoutLock(long id, LockNotAcquiredException busy) {
      return Mono.error(new OrderBusyException(id));
    }

    private Mono<String> withoutLock(long id, LockStoreException outage) {
      return render(id); // Rendering twice is harmless.
    }

    private Mono<String> render(long id) {
      return Mono.just("invoice " + id);
    }

    @Retryable
    @Transactional
    @Locked(key = "order:7", waitAtMost = "0s", fallback = "describe")
    public String save() {
      return "saved";
    }

    String describe(LockNotAcquiredException busy) {
      fallbacks++;
      return "fallback " + fallbacks + ", in a transaction: " + isActualTransactionActive();
    }

    @DistributedLock(key = "'order:' + #id", fallback = "describe")
    String book(long id) {
      return BlockingLock.current().orElseThrow().keys().toString();
    }

    @Locked(keys = "'cart:' + #shop + ':' + #buyer", waitAtMost = "3s")
    String cart(long shop, long buyer) {
      return BlockingLock.current().orElseThrow().keys().toString();
    }
  }

  static class BusyException extends RuntimeException {
    BusyException(Set<String> keys) {
      super(keys.toString());
    }
  }

  @SuppressWarnings("TypeParameterUnusedInFormals") // It fits any result, because it only throws.
  interface RejectsBusyLock {
    default <T> T busy(LockNotAcquiredException e) {
      throw new BusyException(e.keys());
    }
  }

  static class Orders implements RejectsBusyLock {
    @Locked(key = "order:7", waitAtMost = "0s", fallback = "busy")
    void cancel(long id) {}

    @Locked(key = "order:7", waitAtMost = "0s", fallback = "busy")
    int count() {
      return 1;
    }

    @Locked(key = "order:7", waitAtMost = "0s", fallback = "busy")
    Mono<String> pay(long id, String card) {
      return Mono.just("paid");
    }
  }

  @Test
  void oneGenericFallbackServesMethodsWithAnyResult() {
    runner
        .withBean(Orders.class)
        .run(
            context -> {
              Orders orders = context.getBean(Orders.class);
              occupyOrder();

              assertThatThrownBy(() -> orders.cancel(7)).isInstanceOf(BusyException.class);
              assertThatThrownBy(orders::count).isInstanceOf(BusyException.class);
              assertThatThrownBy(orders.pay(7, "visa")::block).isInstanceOf(BusyException.class);
            });
  }

  private void occupyOrder() {
    server.command("SET", "order:7", "another holder", "EX", "3600");
  }

  @Test
  void busyLockGivesOwnExceptionAndOutageIsCounted() {
    runner.run(
        context -> {
          Mono<String> invoice = context.getBean(Shop.class).invoice(7);
          occupyOrder();
          assertThatThrownBy(invoice::block).isInstanceOf(OrderBusyException.class);

          server.kill();

          assertThat(invoice.block()).isEqualTo("invoice 7");
          await()
              .until(
                  () ->
                      meters.find("monolock.store.trouble").counters().stream()
                              .mapToDouble(Counter::count)
                              .sum()
                          == 1);
        });
  }

  @Test
  void fallbackIsNotRetriedAndHasOnlyTheCallersTransaction() {
    runner.run(
        context -> {
          Shop shop = context.getBean(Shop.class);
          occupyOrder();

          assertThat(shop.save()).isEqualTo("fallback 1, in a transaction: false");
          assertThat(new TransactionTemplate(manager).<String>execute(status -> shop.save()))
              .isEqualTo("fallback 2, in a transaction: true");
        });
  }

  @Test
  void migratedAnnotationsLockOneKey() {
    runner.run(
        context -> {
          Shop shop = context.getBean(Shop.class);
          occupyOrder();

          assertThat(shop.book(8)).isEqualTo("[order:8]");
          assertThat(shop.book(7)).startsWith("fallback");
          assertThat(shop.cart(1, 7)).isEqualTo("[cart:1:7]");
        });
  }
}
