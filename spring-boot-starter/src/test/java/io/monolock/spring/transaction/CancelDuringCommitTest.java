// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Named.named;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import org.springframework.context.ApplicationContext;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A cancellation does not stop a reactive commit, so the lock outlasts that commit. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("thorough")
class CancelDuringCommitTest {

  /** Delays each commit until {@code proceed} completes. */
  static class GatedTransactionManager extends R2dbcTransactionManager {
    volatile Sinks.Empty<Void> proceed = Sinks.empty();

    GatedTransactionManager() {
      super(R2dbcBank.newDatabase());
    }

    @Override
    protected Mono<Void> doCommit(
        TransactionSynchronizationManager synchronizations, GenericReactiveTransaction status) {
      return proceed.asMono().then(Mono.defer(() -> super.doCommit(synchronizations, status)));
    }
  }

  @EnableTransactionManagement
  static class Orders {
    @Locked(key = "a", finishOnCancel = false)
    @Transactional
    Mono<Void> pay(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", finishOnCancel = false)
    @Transactional
    Flux<Integer> rows() {
      return Flux.just(1, 2);
    }

    @Locked(key = "a", finishOnCancel = false)
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    Mono<Void> paySeparately() {
      return Mono.empty();
    }

    @Locked(keys = "#p0", finishOnCancel = false)
    Mono<Void> lock(String key, Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", finishOnCancel = false)
    CompletableFuture<?> future(Mono<?> work) {
      return work.toFuture();
    }

    @Transactional
    Mono<Void> inTransaction(Mono<?> work) {
      return work.then();
    }

    @Transactional(readOnly = true)
    Mono<Void> inReadOnlyTransaction(Mono<?> work) {
      return work.then();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    Mono<Void> inNewTransaction(Mono<?> work) {
      return work.then();
    }
  }

  private final Instances instances = new Instances();
  private final ApplicationContext application =
      instances.start(context -> context.register(GatedTransactionManager.class, Orders.class));
  private final Orders orders = application.getBean(Orders.class);
  private final GatedTransactionManager transactionManager =
      application.getBean(GatedTransactionManager.class);
  private final ReactiveLocker locker = application.getBean(ReactiveLocker.class);

  @AfterEach
  void finishCommitAndAwaitRelease() {
    transactionManager.proceed.tryEmitEmpty();
    transactionManager.proceed = Sinks.empty();
    await().until(() -> locker.activity().isEmpty() && !instances.isLocked("a"));
  }

  @AfterAll
  void stop() {
    instances.close();
  }

  Stream<Named<Publisher<?>>> calls() {
    Mono<Void> transaction = orders.inTransaction(Mono.empty());
    TransactionSynchronization slowCallback =
        new TransactionSynchronization() {
          @Override
          public Mono<Void> beforeCommit(boolean readOnly) {
            return transactionManager.proceed.asMono();
          }
        };
    Mono<?> slowCommit =
        TransactionSynchronizationManager.forCurrentTransaction()
            .doOnNext(synchronizations -> synchronizations.registerSynchronization(slowCallback));
    return Stream.of(
        named("Mono", orders.pay(Mono.empty())),
        named("Flux", orders.rows()),
        named("future", Mono.fromFuture(() -> orders.future(transaction))),
        named("callback before the commit", orders.pay(slowCommit)),
        named(
            "callback in a nested lock",
            orders.lock("a", orders.lock("b", orders.inTransaction(slowCommit)))),
        named(
            "callback of an inner transaction",
            orders.inTransaction(orders.inNewTransaction(orders.pay(slowCommit)))),
        named("another bean's transaction", orders.lock("a", transaction)),
        named(
            "later TransactionalOperator",
            orders.lock(
                "a",
                Mono.delay(Duration.ofMillis(1))
                    .then(
                        TransactionalOperator.create(transactionManager)
                            .transactional(Mono.empty())))),
        named("nested lock", orders.lock("a", orders.lock("b", transaction))),
        named("REQUIRES_NEW", orders.inTransaction(orders.paySeparately())),
        named(
            "lock of an inner transaction",
            orders.inTransaction(orders.inNewTransaction(orders.pay(Mono.empty())))),
        named(
            "read-only caller",
            orders.inReadOnlyTransaction(orders.lock("a", orders.inNewTransaction(Mono.empty())))));
  }

  @ParameterizedTest
  @MethodSource("calls")
  void nextCallerWaitsForCommit(Publisher<?> call) {
    Disposable caller = Flux.from(call).subscribe();
    await().until(() -> transactionManager.proceed.currentSubscriberCount() == 1);

    caller.dispose();

    LockOptions shortWait = locker.defaults().waitAtMost(Duration.ofMillis(200));
    assertThatThrownBy(locker.withLock("a", shortWait, Mono.empty())::block)
        .isInstanceOf(LockException.class);
    assertThat(instances.isLocked("a")).isTrue();
  }

  @Test
  void singleAttemptSucceedsAfterCancellationBeforeCommit() {
    Sinks.Empty<Void> work = Sinks.empty();
    Disposable caller = orders.pay(work.asMono()).subscribe();
    await().until(() -> work.currentSubscriberCount() == 1);

    caller.dispose();

    assertThat(locker.tryWithLock("a", Mono.just("ran")).block()).isEqualTo("ran");
  }

  @Test
  void transactionCancelledWhileSuspendedReleasesLocks() {
    Disposable caller =
        orders
            .inTransaction(orders.pay(Mono.empty()).then(orders.inNewTransaction(Mono.empty())))
            .subscribe();
    await().until(() -> transactionManager.proceed.currentSubscriberCount() == 1);

    caller.dispose();

    await().until(() -> !instances.isLocked("a"));
  }
}
