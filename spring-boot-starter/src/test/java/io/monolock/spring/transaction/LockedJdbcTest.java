// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.SkipObserver;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Plain methods in two application instances that share a Redis server and a database. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class LockedJdbcTest {

  private final RedisServer redis = RedisServer.start();
  private final EmbeddedDatabase database =
      new EmbeddedDatabaseBuilder()
          .setType(EmbeddedDatabaseType.H2)
          .generateUniqueName(true)
          .build();
  private final JdbcTemplate jdbc = new JdbcTemplate(database);
  private final AtomicInteger skips = new AtomicInteger();
  private final AnnotationConfigApplicationContext first = startInstance();
  private final AnnotationConfigApplicationContext second = startInstance();
  private final Accounts local = first.getBean(Accounts.class);
  private final Accounts remote = second.getBean(Accounts.class);
  private final TransactionTemplate transaction =
      new TransactionTemplate(first.getBean(JdbcTransactionManager.class));

  interface Work {
    void run() throws Exception;
  }

  static class Accounts {
    @Locked(key = "account")
    @Transactional
    void pay(Runnable work) {
      work.run();
    }

    @Locked(key = "account")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void paySeparately(Runnable work) {
      work.run();
    }

    @Locked(key = "account")
    @Transactional
    void payInterruptibly(Work work) throws Exception {
      work.run();
    }

    @Locked(key = "account", onBusy = OnBusy.SKIP)
    void job(Runnable work) {
      work.run();
    }

    @Locked(key = "account", onBusy = OnBusy.SKIP)
    Optional<String> report() {
      return Optional.of("report");
    }

    @Locked(key = "account", waitAtMost = "0s")
    Object echo(Object value) {
      return value;
    }

    @Locked(key = "account", locker = "reentrant", waitAtMost = "0s")
    void reenter(Runnable work) {
      work.run();
    }

    @Async
    @Locked(key = "async")
    void inBackground(Runnable work) {
      work.run();
    }
  }

  @EnableAsync
  @EnableTransactionManagement
  static class Application {
    @Bean(defaultCandidate = false)
    ReactiveLocker reentrant(ReactiveLocker monolockLocker) {
      return ReentrantLocker.wrap(monolockLocker);
    }
  }

  private AnnotationConfigApplicationContext startInstance() {
    var context = new AnnotationConfigApplicationContext();
    TestPropertyValues.of(
            "monolock.redis.url=" + redis.uri(),
            "monolock.wait-at-most=1m",
            "monolock.command-timeout=20s")
        .applyTo(context);
    context.registerBean(JdbcTransactionManager.class, () -> new JdbcTransactionManager(database));
    context.registerBean(SkipObserver.class, () -> method -> skips.incrementAndGet());
    context.register(
        Application.class,
        Accounts.class,
        MonolockAutoConfiguration.class,
        LockedAutoConfiguration.class);
    context.refresh();
    return context;
  }

  @BeforeEach
  void reset() {
    await().pollDelay(Duration.ZERO).until(() -> !isHeld()); // A slow release outlasts its call.
    jdbc.execute("DROP TABLE IF EXISTS account; CREATE TABLE account AS SELECT 0 balance");
    skips.set(0);
  }

  @AfterAll
  void stop() {
    first.close();
    second.close();
    database.shutdown();
    redis.close();
  }

  private int balance() {
    return jdbc.queryForObject("SELECT balance FROM account", Integer.class);
  }

  /** A read-modify-write that loses updates without mutual exclusion. */
  private void deposit() {
    jdbc.update("UPDATE account SET balance = ?", balance() + 1);
  }

  private boolean isHeld() {
    return redis.commandAsLong("EXISTS", "account") == 1;
  }

  /** The extension finds the key missing, as the next refresh would. */
  private void depositAndLoseLock() {
    deposit();
    redis.command("DEL", "account");
    Lock lock = BlockingLock.current().orElseThrow().reactive();
    lock.extend(Duration.ofMinutes(1)).onErrorComplete().toFuture().join();
  }

  @Test
  void instancesLoseNoUpdates() {
    Flux.just(local, remote)
        .repeat(29)
        .flatMap(
            accounts ->
                Mono.fromRunnable(() -> accounts.pay(this::deposit))
                    .subscribeOn(Schedulers.boundedElastic()),
            6)
        .blockLast();

    assertThat(balance()).isEqualTo(60);
  }

  @Test
  void commitPrecedesRelease() {
    AtomicBoolean heldAfterCommit = new AtomicBoolean();
    TransactionSynchronization probe =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            heldAfterCommit.set(isHeld());
          }
        };

    local.pay(() -> TransactionSynchronizationManager.registerSynchronization(probe));

    assertThat(heldAfterCommit).isTrue();
    await().until(() -> !isHeld());
  }

  @Test
  void exceptionRollsBack() {
    assertThatThrownBy(
            () ->
                local.pay(
                    () -> {
                      deposit();
                      throw new ArithmeticException();
                    }))
        .isInstanceOf(ArithmeticException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void lostLockRollsBack() {
    assertThatThrownBy(() -> local.pay(this::depositAndLoseLock))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void lostLockRollsBackTransactionInsideBlockingLockerBody() {
    BlockingLocker blocking = first.getBean(BlockingLocker.class);

    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "account",
                    lock -> {
                      transaction.executeWithoutResult(status -> depositAndLoseLock());
                      return null;
                    }))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void callerCannotCommitJoinedTransactionByCatchingLoss() {
    assertThatThrownBy(
            () ->
                transaction.executeWithoutResult(
                    status ->
                        assertThatThrownBy(() -> local.pay(this::depositAndLoseLock))
                            .isInstanceOf(LockLostException.class)))
        .isInstanceOf(LockLostException.class);
    assertThat(balance()).isZero();
  }

  @Test
  void lossInSeparateTransactionDoesNotAffectCallerTransaction() {
    transaction.executeWithoutResult(
        status -> {
          assertThatThrownBy(() -> local.paySeparately(this::depositAndLoseLock))
              .isInstanceOf(LockLostException.class);
          deposit();
        });

    assertThat(balance()).isEqualTo(1);
  }

  /** Spring commits after a checked exception such as InterruptedException. */
  @Test
  void methodInterruptedByLossRollsBack() {
    assertThatThrownBy(
            () ->
                local.payInterruptibly(
                    () -> {
                      depositAndLoseLock();
                      new CountDownLatch(1).await();
                    }))
        .isInstanceOf(LockLostException.class);
    assertThat(Thread.interrupted()).isFalse();
    assertThat(balance()).isZero();
  }

  @Test
  void cancelledCallerKeepsLockUntilMethodReturns() {
    CompletableFuture<Void> entered = new CompletableFuture<>();
    CompletableFuture<Void> proceed = new CompletableFuture<>();
    Runnable work =
        () -> {
          deposit();
          entered.complete(null);
          proceed.join();
        };
    Disposable request =
        Mono.fromRunnable(() -> local.pay(work))
            .subscribeOn(Schedulers.boundedElastic())
            .subscribe();
    entered.join();

    request.dispose();

    assertThat(remote.report()).isEmpty();
    proceed.complete(null);
    remote.pay(this::deposit);
    assertThat(balance()).isEqualTo(2);
  }

  @Test
  void voidJobIsSkippedWhileAnotherInstanceRunsIt() {
    local.job(
        () -> {
          deposit();
          remote.job(this::deposit);
        });

    assertThat(balance()).isEqualTo(1);
    assertThat(skips).hasValue(1);
  }

  @Test
  void nestedCallOnSameKeyNeedsReentrantLocker() {
    assertThatThrownBy(() -> local.job(() -> local.echo("nested")))
        .isInstanceOf(LockNotAcquiredException.class);

    local.reenter(() -> local.reenter(this::deposit));

    assertThat(balance()).isEqualTo(1);
  }

  @Test
  void asyncMethodIsLockedOnItsExecutorThread() {
    CompletableFuture<Optional<Set<String>>> keys = new CompletableFuture<>();

    local.inBackground(() -> keys.complete(BlockingLock.current().map(BlockingLock::keys)));

    assertThat(keys.join()).contains(Set.of("async"));
  }

  @Test
  void publisherReturnedAsObjectIsRejected() {
    assertThat(local.echo("plain")).isEqualTo("plain");
    assertThatThrownBy(() -> local.echo(Mono.empty()))
        .hasMessageContaining("after the lock is released");
  }
}
