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
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.ReactiveTransaction;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionalOperator;
import reactor.core.Disposable;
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
  private final CompletableFuture<ContextView> started = new CompletableFuture<>();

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

  /** A coroutine's cleanup runs in the context of the cancelled transaction. */
  @Test
  void cleanupStartsNewTransactionWhileReleaseIsPostponed() throws Exception {
    Disposable transaction =
        endlessCall().as(operator::transactional).subscribe(null, started::completeExceptionally);
    ContextView context = started.get();

    transaction.dispose();

    await().until(() -> context.get(TransactionContext.class).getResources().isEmpty());
    ReactiveTransaction cleanup = operator.execute(Mono::just).contextWrite(context).blockLast();
    assertThat(cleanup.isNewTransaction()).isTrue();
    assertThat(locker.inspect("order").block()).isNotNull();
    advanceUntil(() -> locker.inspect("order").block() == null);
  }

  @Test
  void commitWaitsForLockOfCancelledCall() {
    CompletableFuture<Boolean> heldAfterCommit =
        endlessCall()
            .takeUntilOther(Mono.fromFuture(started))
            .as(operator::transactional)
            .then(Mono.defer(() -> locker.inspect("order").hasElement()))
            .toFuture();
    await().until(started::isDone);

    advanceUntil(heldAfterCommit::isDone);

    assertThat(heldAfterCommit).isCompletedWithValue(false);
  }

  private void advanceUntil(BooleanSupplier condition) {
    await()
        .until(
            () -> {
              time.advanceTimeBy(Duration.ofMillis(25));
              return condition.getAsBoolean();
            });
  }

  private Flux<Object> endlessCall() {
    Mono<Object> work =
        Mono.deferContextual(context -> Mono.never().doOnRequest(n -> started.complete(context)));
    return Flux.deferContextual(context -> callIn(context).run(work, commits));
  }

  private TransactionCall callIn(ContextView context) {
    return new TransactionCall(
        LockRequest.direct(locker, List.of("order"), locker.defaults().ttl(Duration.ofHours(1))),
        new Participation(TransactionLock.State.UNTIL_COMMIT, true, false),
        ReactiveSynchronization.ofSubscriber(context, commits),
        other -> false,
        new TransactionWarnings());
  }

  private LockOptions optionsAfterWaitOf(Duration waitAtMost) {
    LockOptions options = locker.defaults().waitAtMost(waitAtMost).waitForStore(WAIT_FOR_STORE);
    TransactionCall call =
        new TransactionCall(
            LockRequest.direct(locker, List.of("order"), options),
            Participation.DIRECT_CALL,
            CallerTransactions.NONE,
            other -> false,
            new TransactionWarnings());
    await().until(() -> call.remainingWait().isZero());
    return call.withRemainingWait(options);
  }
}
