// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.r2dbc;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import io.monolock.spring.test.MonolockTest;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.ConnectionFactory;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.test.context.TestPropertySource;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Runs the example of a lock around a reactive transaction. */
@MonolockTest
@TestPropertySource(properties = "monolock.wait-at-most=1m")
class Snippets {

  private static final ConnectionFactory DATABASE =
      ConnectionFactories.get("r2dbc:h2:mem:///deposits?options=DB_CLOSE_DELAY=-1");
  private static final DatabaseClient CLIENT = DatabaseClient.create(DATABASE);

  @Configuration(proxyBeanMethods = false)
  @EnableTransactionManagement
  @Import(Accounts.class)
  static class App {
    @Bean
    R2dbcTransactionManager transactionManager() {
      return new R2dbcTransactionManager(DATABASE);
    }
  }

  static class Accounts {
    @Locked(keys = "'account:' + #id")
    @Transactional
    Mono<Void> deposit(long id, long amount) {
      return balanceOf(id).flatMap(balance -> save(id, balance + amount));
    }
  }

  /** The delay lets concurrent calls read the same balance unless they are locked. */
  private static Mono<Long> balanceOf(long id) {
    return CLIENT
        .sql("SELECT balance FROM account WHERE id = " + id)
        .mapValue(Long.class)
        .one()
        .delayElement(Duration.ofMillis(20));
  }

  private static Mono<Void> save(long id, long balance) {
    return CLIENT.sql("UPDATE account SET balance = " + balance + " WHERE id = " + id).then();
  }

  @Test
  void concurrentDepositsLoseNoUpdate(@Autowired Accounts accounts) {
    CLIENT.sql("CREATE TABLE account (id BIGINT, balance BIGINT) AS SELECT 1, 0").then().block();

    Flux.range(0, 10).flatMap(any -> accounts.deposit(1, 5)).blockLast();

    assertThat(balanceOf(1).block()).isEqualTo(50);
  }
}
