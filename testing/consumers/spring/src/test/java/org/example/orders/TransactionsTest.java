// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.blocking.BlockingLock;
import io.monolock.reactor.CurrentLock;
import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.ConnectionFactory;
import java.time.Duration;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Locks that are taken inside the caller's JDBC or R2DBC transaction. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TransactionsTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);

  @EnableAutoConfiguration
  static class Accounts {
    @Locked(key = "account", waitAtMost = "60s")
    void pay(Runnable work) {
      work.run();
    }

    @Locked(key = "account", waitAtMost = "60s")
    Mono<Void> pay(Mono<?> work) {
      return work.then();
    }
  }

  private final RedisServer redis = RedisServer.start();
  private final ConfigurableApplicationContext application =
      new SpringApplicationBuilder(Accounts.class)
          .run("--spring.main.web-application-type=none", "--spring.data.redis.url=" + redis.uri());
  private final Accounts accounts = application.getBean(Accounts.class);

  private final DataSource database =
      new DriverManagerDataSource("jdbc:h2:mem:bank;DB_CLOSE_DELAY=-1");
  private final JdbcTemplate jdbc = new JdbcTemplate(database);
  private final TransactionTemplate template =
      new TransactionTemplate(new JdbcTransactionManager(database));
  private final ConnectionFactory connections = ConnectionFactories.get("r2dbc:h2:mem:///bank");
  private final DatabaseClient r2dbc = DatabaseClient.create(connections);
  private final TransactionalOperator operator =
      TransactionalOperator.create(new R2dbcTransactionManager(connections));

  @BeforeEach
  void reset() {
    jdbc.execute("DROP TABLE IF EXISTS account; CREATE TABLE account AS SELECT 0 balance");
  }

  @AfterAll
  void stop() {
    application.close();
    redis.close();
  }

  private int balance() {
    return jdbc.queryForObject("SELECT balance FROM account", Integer.class);
  }

  private void deposit() {
    jdbc.update("UPDATE account SET balance = ?", balance() + 1);
  }

  private Mono<Void> reactiveDeposit() {
    return r2dbc
        .sql("SELECT balance FROM account")
        .mapValue(Integer.class)
        .one()
        .flatMap(balance -> r2dbc.sql("UPDATE account SET balance = " + (balance + 1)).then());
  }

  /** The extension finds the key missing, as the next refresh would. */
  private Mono<Void> lose(Lock lock) {
    return Mono.fromCallable(() -> redis.command("DEL", "lock:account"))
        .subscribeOn(Schedulers.boundedElastic())
        .then(lock.extend(LIMIT))
        .onErrorComplete();
  }

  @Test
  void jdbcTransactionsLoseNoUpdates() {
    Runnable caller =
        () ->
            template.executeWithoutResult(
                status -> {
                  accounts.pay(this::deposit);
                  assertThat(redis.commandAsLong("EXISTS", "lock:account")).isOne();
                  accounts.pay(this::deposit);
                });

    Flux.range(0, 20)
        .flatMap(each -> Mono.fromRunnable(caller).subscribeOn(Schedulers.boundedElastic()), 4)
        .blockLast(LIMIT);

    assertThat(balance()).isEqualTo(40);
  }

  @Test
  void r2dbcTransactionsLoseNoUpdates() {
    Mono<Void> twice = Mono.when(accounts.pay(reactiveDeposit()), accounts.pay(reactiveDeposit()));

    Flux.range(0, 20)
        .flatMap(each -> operator.transactional(twice.then(Mono.delay(Duration.ofMillis(5)))), 4)
        .blockLast(LIMIT);

    assertThat(balance()).isEqualTo(40);
  }

  @Test
  void caughtLossVetoesAJdbcCommit() {
    Runnable work =
        () -> {
          deposit();
          lose(BlockingLock.current().orElseThrow().reactive()).block();
        };

    assertThatThrownBy(
            () ->
                template.executeWithoutResult(
                    status ->
                        assertThatThrownBy(() -> accounts.pay(work))
                            .isInstanceOf(LockLostException.class)))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void caughtLossVetoesAnR2dbcCommit() {
    Mono<Void> work = reactiveDeposit().then(CurrentLock.get()).flatMap(this::lose);
    Mono<Void> caller = accounts.pay(work).onErrorComplete(LockLostException.class);

    assertThatThrownBy(() -> operator.transactional(caller).block(LIMIT))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }
}
