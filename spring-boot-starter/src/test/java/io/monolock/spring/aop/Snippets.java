// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.reactor.CurrentLock;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Mono;

/** Runs the examples of docs/locked.md and of the annotation's Javadoc. */
class Snippets {

  record Receipt(Set<String> lockedKeys) {}

  interface Payments {
    Mono<Receipt> chargeIfUnpaid(long id);
  }

  @EnableTransactionManagement
  static class Orders {
    private final Payments payments = id -> CurrentLock.get().map(lock -> new Receipt(lock.keys()));
    private final JdbcTemplate jdbc;

    Orders(JdbcTemplate jdbc) {
      this.jdbc = jdbc;
    }

    @Locked(keys = "'order:' + #id", waitAtMost = "2s")
    Mono<Receipt> pay(long id) {
      return payments.chargeIfUnpaid(id);
    }

    @Locked(keys = "'order:' + #id")
    @Transactional
    void ship(long id) {
      jdbc.update("INSERT INTO shipment (order_id) VALUES (?)", id);
    }
  }

  @Test
  void reactiveAndBlockingMethodExamplesRun() {
    EmbeddedDatabase database =
        new EmbeddedDatabaseBuilder()
            .setType(EmbeddedDatabaseType.H2)
            .generateUniqueName(true)
            .build();
    JdbcTemplate jdbc = new JdbcTemplate(database);
    jdbc.execute("CREATE TABLE shipment (order_id BIGINT)");

    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
        .withPropertyValues("monolock.store=memory")
        .withBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(database))
        .withBean(Orders.class, jdbc)
        .run(
            context -> {
              Orders orders = context.getBean(Orders.class);
              orders.ship(42);
              assertThat(orders.pay(42).block()).isEqualTo(new Receipt(Set.of("order:42")));
            });

    assertThat(jdbc.queryForList("SELECT order_id FROM shipment", Long.class)).containsExactly(42L);
    database.shutdown();
  }
}
