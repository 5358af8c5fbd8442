// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.CurrentLock;
import io.monolock.spring.Instances;
import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.context.ApplicationContext;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionContextManager;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A lock that is acquired inside an R2DBC transaction belongs to that transaction. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ReactiveCallerTransactionTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final R2dbcBank bank = new R2dbcBank();
  private final Instances instances = bank.instances;
  private final ApplicationContext application = bank.startInstance(Accounts.class);
  private final Accounts accounts = application.getBean(Accounts.class);
  private final Accounts otherInstance = bank.startInstance(Accounts.class).getBean(Accounts.class);
  private final Mono<Void> deposit = bank.deposit();

  static class Accounts {
    @Locked(keys = "#p0")
    Mono<Void> lock(List<String> keys, Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a")
    @Transactional
    Mono<Void> pay(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a")
    Flux<Integer> rows(Flux<Integer> rows) {
      return rows;
    }

    @Locked(key = "a", waitAtMost = "50ms", fallback = "busy")
    Mono<String> withFallback() {
      return Mono.just("method");
    }

    Mono<String> busy(LockNotAcquiredException e) {
      return Mono.just("fallback");
    }

    @Locked(key = "a", waitAtMost = "50ms")
    Mono<Void> waitBriefly() {
      return Mono.empty();
    }

    @Locked(key = "a")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    Mono<Void> paySeparately(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", holdUntilCommit = false)
    @Transactional
    Mono<Void> payAndRelease(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", finishOnCancel = true)
    Mono<Void> finishing(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", shared = true)
    Mono<Void> read(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", onBusy = OnBusy.SKIP)
    Mono<Void> skipIfBusy(Mono<?> work) {
      return work.then();
    }

    @Locked(key = "a", onBusy = OnBusy.SKIP, holdAtLeast = "1h")
    Mono<Void> hourly(Mono<?> work) {
      return work.then();
    }

    @Transactional(readOnly = true)
    Mono<Void> inReadOnlyTransaction(Mono<?> work) {
      return work.then();
    }

    @Transactional
    Mono<Void> inTransaction(Mono<?> work) {
      return work.then();
    }

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    Mono<Void> inNewTransaction(Mono<?> work) {
      return work.then();
    }
  }

  @BeforeEach
  void reset() {
    bank.reset();
  }

  @AfterEach
  void assertNoLocksRemain() {
    await().until(() -> application.getBean(ReactiveLocker.class).activity().isEmpty());
  }

  @AfterAll
  void stop() {
    instances.close();
  }

  private void commit(Mono<?> work) {
    bank.operator.transactional(work).block(TIMEOUT);
  }

  private Mono<Void> assertLocked(boolean expected, String... keys) {
    return R2dbcBank.blocking(
        () -> assertThat(keys).allMatch(key -> instances.isLocked(key) == expected));
  }

  /** The extension finds the key missing, as the next refresh would. */
  private Mono<Void> loseLock() {
    return R2dbcBank.blocking(() -> instances.redis.command("DEL", "a"))
        .then(CurrentLock.get())
        .flatMap(lock -> lock.extend(TIMEOUT).onErrorComplete());
  }

  @Test
  void instancesLoseNoUpdatesWhenCallersCommit() {
    Flux.just(accounts, otherInstance)
        .repeat(29)
        .flatMap(each -> each.inTransaction(each.pay(deposit)), 6)
        .blockLast(TIMEOUT);

    assertThat(bank.balance()).isEqualTo(60);
  }

  @Test
  void keysStayLockedUntilCommitOrRollback() {
    Mono<Void> calls =
        accounts
            .lock(List.of("b", "c"), deposit)
            .thenMany(accounts.rows(Flux.range(1, 3)))
            .then(accounts.lock(List.of("c", "d"), Mono.empty()))
            .then(assertLocked(true, "a", "b", "c", "d"));

    commit(calls);
    await().until(() -> instances.redis.commandAsLong("DBSIZE") == 0);
    assertThatThrownBy(() -> commit(calls.then(Mono.error(new ArithmeticException()))))
        .isInstanceOf(ArithmeticException.class);

    await().until(() -> instances.redis.commandAsLong("DBSIZE") == 0);
    assertThat(bank.balance()).isOne();
  }

  @Test
  void concurrentCallsInOneTransactionAreSerialized() {
    commit(Flux.range(0, 50).flatMap(each -> accounts.pay(deposit)).then());

    assertThat(bank.balance()).isEqualTo(50);
  }

  @Test
  void manyQueuedSynchronousCallsCauseNoRecursion() {
    Sinks.Empty<Void> gate = Sinks.empty();
    AtomicInteger calls = new AtomicInteger();
    Mono<Void> count = accounts.lock(List.of("a"), Mono.fromRunnable(calls::incrementAndGet));

    commit(
        Mono.when(
            accounts.lock(List.of("a"), gate.asMono()),
            Flux.range(0, 2_000).flatMap(each -> count, 2_000),
            Mono.fromRunnable(gate::tryEmitEmpty)));

    assertThat(calls).hasValue(2_000);
  }

  @Test
  void concurrentReadersInOneTransactionShareOneLock() {
    Sinks.Empty<Void> secondRuns = Sinks.empty();
    Mono<Void> oneHolder =
        R2dbcBank.blocking(
            () -> assertThat(application.getBean(ReactiveLocker.class).activity()).hasSize(1));

    commit(
        Mono.when(
                accounts.read(secondRuns.asMono()),
                accounts.read(Mono.fromRunnable(secondRuns::tryEmitEmpty)))
            .then(oneHolder));
  }

  @Test
  void nestedCallReusesLock() {
    commit(accounts.pay(deposit.then(accounts.pay(deposit))));

    assertThat(bank.balance()).isEqualTo(2);
  }

  @Test
  void concurrentCallInSameTransactionIsSkippedOrTimesOut() {
    Sinks.Empty<Void> done = Sinks.empty();
    Mono<Void> others =
        accounts
            .skipIfBusy(deposit)
            .then(accounts.waitBriefly())
            .then(Mono.<Void>error(new AssertionError("did not time out")))
            .onErrorComplete(LockNotAcquiredException.class)
            .doOnTerminate(done::tryEmitEmpty);

    commit(Mono.when(accounts.pay(done.asMono()), others));

    assertThat(bank.balance()).isZero();
  }

  @Test
  void skipRunsAfterEarlierOrCancelledCallButNotDuringMinimumHold() {
    Mono<Integer> cancelled = accounts.rows(Flux.just(1).concatWith(Flux.never())).next();

    commit(
        accounts
            .skipIfBusy(deposit)
            .then(cancelled)
            .then(accounts.skipIfBusy(deposit))
            .then(accounts.hourly(deposit).repeat(1).then()));

    assertThat(bank.balance()).isEqualTo(3);
  }

  @Test
  void lossCaughtByCallerVetoesCommit() {
    Mono<Void> work = deposit.then(loseLock()).then(Mono.never());

    for (Mono<Void> call :
        List.of(
            accounts.pay(work), accounts.lock(List.of("a"), work), accounts.payAndRelease(work))) {
      assertThatThrownBy(() -> commit(call.onErrorComplete(LockLostException.class)))
          .isInstanceOf(LockLostException.class);
      assertThat(bank.balance()).isZero();
    }
  }

  @Test
  void optOutAndSeparateTransactionReleaseAtMethodEnd() {
    commit(
        accounts
            .payAndRelease(Mono.empty())
            .then(otherInstance.paySeparately(deposit))
            .then(accounts.paySeparately(deposit)));

    assertThat(bank.balance()).isEqualTo(2);
  }

  @Test
  void newTransactionFailsFastOnKeyOfSuspendedTransaction() {
    for (Mono<Void> call :
        List.of(
            accounts.paySeparately(deposit), accounts.inNewTransaction(accounts.pay(deposit)))) {
      assertThatThrownBy(() -> commit(accounts.pay(Mono.empty()).then(call)))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("suspended transaction");
    }
  }

  @Test
  void afterCommitCallbackCanLockSameKey() {
    TransactionSynchronization callback =
        new TransactionSynchronization() {
          @Override
          public Mono<Void> afterCommit() {
            return otherInstance.lock(List.of("a"), assertLocked(true, "a"));
          }
        };

    commit(
        TransactionSynchronizationManager.forCurrentTransaction()
            .doOnNext(transaction -> transaction.registerSynchronization(callback))
            .then(accounts.pay(deposit)));

    assertThat(bank.balance()).isOne();
  }

  @Test
  void callCancelledAtStartLeavesNoLock() {
    Mono<Void> cancelled = accounts.pay(deposit).takeUntilOther(Mono.empty());

    commit(accounts.lock(List.of("b"), Mono.empty()).then(cancelled).then(accounts.pay(deposit)));

    await().until(() -> instances.redis.commandAsLong("DBSIZE") == 0);
    assertThat(bank.balance()).isOne();
  }

  @Test
  void lockIsReleasedIfSynchronizationIsNeverCalled() {
    Mono<?> unregister =
        TransactionContextManager.currentContext()
            .doOnNext(context -> context.getSynchronizations().clear());

    commit(accounts.pay(deposit).then(unregister));

    await().until(() -> !instances.isLocked("a"));
  }

  @Test
  void readOnlyTransactionKeepsOnlyLocksThatProtectData() {
    Mono<Void> nested = accounts.lock(List.of("b"), accounts.lock(List.of("b"), Mono.empty()));
    Mono<Void> released =
        R2dbcBank.blocking(() -> await().until(() -> instances.redis.commandAsLong("DBSIZE") == 0));

    accounts
        .inReadOnlyTransaction(
            nested
                .then(accounts.rows(Flux.range(1, 3)).next())
                .then(released)
                .then(accounts.pay(Mono.empty()))
                .then(assertLocked(true, "a")))
        .block(TIMEOUT);
  }

  @Test
  void directLockThatEndsBeforeWritableTransactionPreventsCommit() {
    ReactiveLocker locker = application.getBean(ReactiveLocker.class);
    Mono<Void> direct = locker.withLock("direct", deposit);

    for (Mono<Void> work : List.of(direct, accounts.pay(direct))) {
      assertThatThrownBy(() -> accounts.inTransaction(work).block(TIMEOUT))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContainingAll("cannot commit", "[direct]");
    }

    assertThat(bank.balance()).isZero();
  }

  @Test
  void directLockAroundOrApartFromTheTransactionCommits() {
    ReactiveLocker locker = application.getBean(ReactiveLocker.class);
    Mono<Void> direct = locker.withLock("direct", Mono.empty());

    locker.withLock("direct", accounts.inTransaction(deposit)).block(TIMEOUT);
    commit(locker.withLock("direct", locker.defaults().holdUntilCommit(false), deposit));
    commit(Mono.fromFuture(direct::toFuture).then(deposit));
    commit(accounts.payAndRelease(deposit).then(accounts.paySeparately(Mono.empty())));
    accounts.inReadOnlyTransaction(direct).block(TIMEOUT);

    assertThat(bank.balance()).isEqualTo(4);
  }

  @Test
  void writeAfterReadIsRefused() {
    assertThatThrownBy(() -> commit(accounts.read(Mono.empty()).then(accounts.pay(deposit))))
        .hasMessageContaining("write lock first");
    commit(accounts.pay(deposit).then(accounts.read(Mono.empty())));

    assertThat(bank.balance()).isOne();
  }

  @Test
  void cancelledTransactionReleasesItsLocks() {
    Sinks.Empty<Void> paid = Sinks.empty();
    Disposable caller =
        accounts
            .inTransaction(
                accounts.pay(deposit).doOnTerminate(paid::tryEmitEmpty).then(Mono.never()))
            .subscribe();
    paid.asMono().block(TIMEOUT);
    assertThat(instances.isLocked("a")).isTrue();

    caller.dispose();

    await().until(() -> !instances.isLocked("a"));
    assertThat(bank.balance()).isZero();
  }

  @Test
  void finishOnCancelKeepsLockAfterRollback() {
    Sinks.Empty<Void> work = Sinks.empty();
    Sinks.Empty<Void> rolledBack = Sinks.empty();
    TransactionSynchronization callback =
        new TransactionSynchronization() {
          @Override
          public Mono<Void> afterCompletion(int status) {
            return Mono.fromRunnable(rolledBack::tryEmitEmpty);
          }
        };
    Disposable caller =
        accounts
            .inTransaction(
                TransactionSynchronizationManager.forCurrentTransaction()
                    .doOnNext(transaction -> transaction.registerSynchronization(callback))
                    .then(accounts.finishing(work.asMono())))
            .subscribe();
    await().until(() -> work.currentSubscriberCount() == 1);

    caller.dispose();
    rolledBack.asMono().block(TIMEOUT);

    assertThat(instances.isLocked("a")).isTrue();
    work.tryEmitEmpty();
    await().until(() -> !instances.isLocked("a"));
  }

  @Test
  void waitForAnotherCallOfTheTransactionEndsInTheFallback() {
    Sinks.One<String> second = Sinks.one();

    commit(
        Mono.when(
            accounts.pay(second.asMono()), accounts.withFallback().doOnNext(second::tryEmitValue)));

    assertThat(second.asMono().block(TIMEOUT)).isEqualTo("fallback");
  }
}
