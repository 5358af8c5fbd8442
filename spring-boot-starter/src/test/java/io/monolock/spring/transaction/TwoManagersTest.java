// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRED;
import static org.springframework.transaction.TransactionDefinition.PROPAGATION_REQUIRES_NEW;

import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import io.r2dbc.spi.ConnectionFactories;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;

/**
 * A method of the stock manager is called inside transactions of two managers. A nesting lists them
 * from the outside in, each with an optional {@code :new}, {@code :none} or {@code :read}.
 */
class TwoManagersTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);

  static class Stock {
    @Locked(key = "item")
    @Transactional("stock")
    void reserve() {}

    @Locked(key = "item")
    @Transactional(transactionManager = "stock", readOnly = true)
    void count() {}

    @Locked(key = "item")
    @Transactional(transactionManager = "stock", propagation = Propagation.REQUIRES_NEW)
    void reserveSeparately() {}

    @Locked(key = "item")
    void facade(Runnable work) {
      work.run();
    }

    @Locked(key = "item", holdUntilCommit = false)
    @Transactional("stock")
    void optedOut() {}

    @Locked(key = "item", finishOnCancel = false)
    @Transactional("reactive-stock")
    Mono<Void> reserveReactively() {
      return Mono.empty();
    }

    @Locked(key = "item", finishOnCancel = true)
    @Transactional(transactionManager = "reactive-stock", propagation = Propagation.REQUIRES_NEW)
    Mono<Void> reserveReactivelyAndSeparately() {
      return Mono.empty();
    }
  }

  @Qualifier("stock")
  static class QualifiedStock {
    @Locked(key = "item")
    @Transactional
    void reserve() {}
  }

  @EnableTransactionManagement
  @Import({Stock.class, QualifiedStock.class})
  static class Managers {
    @Bean
    JdbcTransactionManager stock() {
      return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
    }

    @Bean
    @Primary
    JdbcTransactionManager orders() {
      return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
    }

    /** Shares the transactions of the stock manager, as a JPA manager can. */
    @Bean
    JdbcTransactionManager twin(@Qualifier("stock") JdbcTransactionManager stock) {
      return new JdbcTransactionManager(stock.getDataSource());
    }

    /** Has no synchronization, like the manager for Kafka. */
    @Bean
    JdbcTransactionManager messages() {
      var manager = new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
      manager.setTransactionSynchronization(JdbcTransactionManager.SYNCHRONIZATION_NEVER);
      return manager;
    }

    @Bean("reactive-stock")
    R2dbcTransactionManager reactiveStock() {
      return new R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///stock"));
    }

    @Bean("reactive-orders")
    R2dbcTransactionManager reactiveOrders() {
      return new R2dbcTransactionManager(ConnectionFactories.get("r2dbc:h2:mem:///orders"));
    }

    @Bean("reactive-twin")
    R2dbcTransactionManager reactiveTwin(
        @Qualifier("reactive-stock") R2dbcTransactionManager stock) {
      return new R2dbcTransactionManager(stock.getConnectionFactory());
    }
  }

  private final Instances instances = new Instances();
  private final ApplicationContext application =
      instances.start(context -> context.register(Managers.class));
  private final Stock stock = application.getBean(Stock.class);

  @AfterEach
  void stop() {
    instances.close();
  }

  private static DefaultTransactionDefinition definitionOf(String step) {
    var definition =
        new DefaultTransactionDefinition(
            step.endsWith(":new")
                ? PROPAGATION_REQUIRES_NEW
                : step.endsWith(":none") ? PROPAGATION_NOT_SUPPORTED : PROPAGATION_REQUIRED);
    definition.setReadOnly(step.endsWith(":read"));
    return definition;
  }

  private static List<String> fromTheInside(String nesting) {
    List<String> steps = Arrays.asList(nesting.split(" ", -1));
    Collections.reverse(steps);
    return steps;
  }

  private void callIn(String nesting, Runnable call) {
    Runnable work = call;
    for (String step : fromTheInside(nesting)) {
      var manager = application.getBean(nameOf(step), PlatformTransactionManager.class);
      Runnable inner = work;
      var template = new TransactionTemplate(manager, definitionOf(step));
      work = () -> template.executeWithoutResult(status -> inner.run());
    }
    work.run();
  }

  private Mono<Void> reactivelyIn(String nesting, Mono<Void> call) {
    Mono<Void> work = call;
    for (String step : fromTheInside(nesting)) {
      var manager =
          application.getBean("reactive-" + nameOf(step), ReactiveTransactionManager.class);
      work = TransactionalOperator.create(manager, definitionOf(step)).transactional(work);
    }
    return work;
  }

  private static String nameOf(String step) {
    return step.replaceFirst(":.*", "");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "stock orders",
        "orders stock orders:new",
        "stock orders stock",
        "stock orders orders:none",
        "stock messages"
      })
  void joiningOuterTransactionIsRefused(String nesting) {
    assertThatThrownBy(() -> callIn(nesting, stock::reserve))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("Stock.reserve()", "[item]", "another manager", "move the lock");
  }

  @Test
  void lockThatCoversItsTransactionIsAccepted() {
    assertThatCode(this::callUnderCoveringLocks).doesNotThrowAnyException();
  }

  private void callUnderCoveringLocks() {
    stock.reserve();
    for (String nesting :
        List.of(
            "stock",
            "orders",
            "twin",
            "stock twin",
            "orders stock",
            "stock orders stock:new",
            "stock stock:none orders",
            "stock:read orders")) {
      callIn(nesting, stock::reserve);
    }
    callIn("stock orders", stock::reserveSeparately);
    callIn("stock orders", stock::optedOut);
    callIn("stock orders", stock::count);
    callIn(
        "stock",
        () -> {
          callIn("orders", () -> {});
          stock.reserve();
        });
  }

  @Test
  void enclosingLockOfInnerTransactionDoesNotCoverTheOuter() {
    assertThatThrownBy(() -> callIn("stock orders", () -> stock.facade(stock::reserve)))
        .hasMessageContaining("Stock.reserve()");
  }

  @Test
  void qualifierOfClassSelectsTheManager() {
    QualifiedStock qualified = application.getBean(QualifiedStock.class);

    callIn("orders stock", qualified::reserve);
    assertThatThrownBy(() -> callIn("stock orders", qualified::reserve))
        .hasMessageContaining("QualifiedStock.reserve()");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "stock orders",
        "orders stock orders:new",
        "stock orders stock",
        "stock orders orders:none"
      })
  void joiningOuterReactiveTransactionIsRefused(String nesting) {
    assertThatThrownBy(() -> reactivelyIn(nesting, stock.reserveReactively()).block(LIMIT))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("Stock.reserveReactively()", "[item]", "another manager");
  }

  @Test
  void resumedOuterReactiveTransactionStaysTheOuter() {
    Mono<Void> work = reactivelyIn("stock:new", Mono.empty()).then(stock.reserveReactively());

    assertThatThrownBy(() -> reactivelyIn("stock orders", work).block(LIMIT))
        .hasMessageContaining("another manager");
  }

  /** The flows run at once, because a listener sees the transactions of them all. */
  @Test
  void lockThatCoversItsReactiveTransactionIsAccepted() {
    Mono<Void> reserve = stock.reserveReactively();
    Mono<Void> pause = Mono.delay(Duration.ofMillis(5)).then();

    Flux.just(
            "stock", "orders", "orders stock", "stock orders stock:new", "stock stock:none orders")
        .map(nesting -> reactivelyIn(nesting, pause.then(reserve)))
        .concatWithValues(
            reactivelyIn("stock orders", stock.reserveReactivelyAndSeparately()),
            reactivelyIn("orders stock", reactivelyIn("orders:new", pause).then(reserve)))
        .repeat(4)
        .flatMap(UnaryOperator.identity())
        .thenMany(reactivelyIn("twin", reserve))
        .thenMany(reactivelyIn("stock:read orders", reserve))
        .as(StepVerifier::create)
        .expectComplete()
        .verify(LIMIT);
  }
}
