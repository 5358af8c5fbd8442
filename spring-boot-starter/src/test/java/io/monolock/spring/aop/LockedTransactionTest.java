// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A lock and a transaction around the same method. */
class LockedTransactionTest {

  private static final Duration LIMIT = Duration.ofSeconds(20);

  /** A database that commits when the test says so. */
  static class Database extends AbstractReactiveTransactionManager {

    final Sinks.Empty<Void> committed = Sinks.empty();
    volatile boolean commits;

    @Override
    protected Object doGetTransaction(TransactionSynchronizationManager synchronization) {
      return this;
    }

    @Override
    protected Mono<Void> doBegin(
        TransactionSynchronizationManager synchronization,
        Object transaction,
        TransactionDefinition definition) {
      return Mono.empty();
    }

    @Override
    protected Mono<Void> doCommit(
        TransactionSynchronizationManager synchronization, GenericReactiveTransaction status) {
      return Mono.defer(
          () -> {
            commits = true;
            return committed.asMono();
          });
    }

    @Override
    protected Mono<Void> doRollback(
        TransactionSynchronizationManager synchronization, GenericReactiveTransaction status) {
      return Mono.empty();
    }
  }

  @EnableTransactionManagement
  static class Orders {

    @Transactional
    @Locked(key = "order")
    public Mono<String> pay() {
      return Mono.just("paid");
    }

    @Transactional
    @Locked(key = "order", finishOnCancel = true)
    public Mono<String> payToTheEnd() {
      return Mono.just("paid");
    }
  }

  private interface Steps {
    void run(Disposable call, Database database, ReactiveLocker locker);
  }

  /** Begins when the call is about to commit. */
  private static void whileItCommits(Function<Orders, Mono<String>> call, Steps steps) {
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(LockedAutoConfiguration.class, MonolockAutoConfiguration.class))
        .withBean("store", LockStore.class, InMemoryLockStore::create)
        .withBean(Database.class)
        .withBean(Orders.class)
        .run(
            context -> {
              Database database = context.getBean(Database.class);
              Disposable paying = call.apply(context.getBean(Orders.class)).subscribe();
              await().until(() -> database.commits);
              steps.run(paying, database, context.getBean(ReactiveLocker.class));
            });
  }

  private static boolean isHeld(ReactiveLocker locker) {
    return Boolean.TRUE.equals(locker.inspect("order").hasElement().block(LIMIT));
  }

  @Test
  void theLockIsFreedWhenTheTransactionHasEnded() {
    whileItCommits(
        Orders::pay,
        (call, database, locker) -> {
          assertThat(isHeld(locker)).isTrue();
          database.committed.tryEmitEmpty().orThrow();
          await().until(() -> !isHeld(locker));
        });
  }

  @Test
  void withFinishOnCancelItIsFreedWhenTheTransactionOfACancelledCallHasEnded() {
    whileItCommits(
        Orders::payToTheEnd,
        (call, database, locker) -> {
          call.dispose();
          assertThat(isHeld(locker)).isTrue();
          database.committed.tryEmitEmpty().orThrow();
          await().until(() -> !isHeld(locker));
        });
  }
}
