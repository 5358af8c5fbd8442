// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.context.ContextView;

class TransactionCallTest {

  private static final Duration WAIT_FOR_STORE = Duration.ofMinutes(1);

  private final ReactiveLocker locker = ReactiveLocker.builder(InMemoryLockStore.create()).build();

  /** Stands still, so that the release after a cancellation stays postponed. */
  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();

  private final ReactiveCommits commits = new ReactiveCommits(() -> time);
  private final TransactionalOperator operator =
      TransactionalOperator.create(new R2dbcTransactionManager(R2dbcBank.newDatabase()));
  private final CompletableFuture<Boolean> started = new CompletableFuture<>();

  @AfterEach
  void closeLocker() {
    locker.close().block();
  }

  @Test
  void singleAttemptKeepsWaitForStore() {
    assertThat(optionsAfterWaitOf(Duration.ZERO).waitForStore()).isEqualTo(WAIT_FOR_STORE);
  }

  @Test
  void exhaustedWaitDisablesWaitForStore() {
    LockOptions remaining = optionsAfterWaitOf(Duration.ofMillis(1));

    assertThat(remaining.waitAtMost()).isZero();
    assertThat(remaining.waitForStore()).isZero();
  }

  @Test
  void commitWaitsForLockOfCancelledCall() {
    Mono<Void> transaction = cancelledCall().as(operator::transactional);

    assertThat(isHeldAfter(transaction)).isFalse();
  }

  /** A retry and the locks of enclosing methods rely on this wait. */
  @Test
  void rollbackWaitsForLockOfCancelledCall() {
    Mono<Void> transaction =
        cancelledCall()
            .then(Mono.<Void>error(new TimeoutException()))
            .as(operator::transactional)
            .onErrorComplete(TimeoutException.class);

    assertThat(isHeldAfter(transaction)).isFalse();
  }

  private boolean isHeldAfter(Mono<Void> transaction) {
    CompletableFuture<Boolean> held =
        transaction.then(Mono.defer(() -> locker.inspect("order").hasElement())).toFuture();
    await().until(started::isDone);
    await()
        .until(
            () -> {
              time.advanceTimeBy(Duration.ofMillis(25));
              return held.isDone();
            });
    return held.join();
  }

  /** A locked call that is cancelled as soon as its body has started. */
  private Mono<Void> cancelledCall() {
    Mono<Object> work = Mono.never().doOnRequest(n -> started.complete(true));
    return Flux.deferContextual(context -> callIn(context).run(work, commits))
        .takeUntilOther(Mono.fromFuture(started))
        .then();
  }

  private TransactionCall callIn(ContextView context) {
    return new TransactionCall(
        LockRequest.direct(locker, List.of("order"), locker.defaults().ttl(Duration.ofHours(1))),
        new Participation(TransactionLock.State.UNTIL_COMMIT, true, false),
        ReactiveSynchronization.ofSubscriber(context, commits),
        other -> false);
  }

  private LockOptions optionsAfterWaitOf(Duration waitAtMost) {
    LockOptions options = locker.defaults().waitAtMost(waitAtMost).waitForStore(WAIT_FOR_STORE);
    TransactionCall call =
        new TransactionCall(
            LockRequest.direct(locker, List.of("order"), options),
            Participation.BORROWER,
            CallerTransactions.NONE,
            other -> false);
    await().until(() -> call.remainingWait().isZero());
    return call.withRemainingWait(options);
  }
}
