// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.reactor.LockOperators;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.SimpleTransactionStatus;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

/** The limits on waiting for the transactions of cancelled work, in virtual time. */
class CancellationGuardTest {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final ReactiveLocker locker =
      ReactiveLocker.builder(InMemoryLockStore.create())
          .timer(time)
          .publishOn(Schedulers.immediate())
          .build();
  private final ReactiveCommits commits = new ReactiveCommits(() -> time);
  private final TransactionExecution transaction = new SimpleTransactionStatus();
  private Runnable onCancel = () -> {};

  @AfterEach
  void close() {
    locker.close().subscribe();
  }

  private Disposable start(Runnable onSubscribe) {
    return CancellationGuard.guard(
            Mono.fromRunnable(onSubscribe).then(Mono.never()).doOnCancel(() -> onCancel.run()),
            commits,
            false,
            none -> {})
        .transform(LockOperators.locked(locker, "a", Duration.ofHours(1)))
        .subscribe();
  }

  private void begin() {
    commits.beforeBegin(transaction);
    commits.afterBegin(transaction, null);
  }

  private void assertHeldFor(Duration limit) {
    time.advanceTimeBy(limit.minusMillis(1));
    assertThat(locker.activity()).hasSize(1);
    time.advanceTimeBy(Duration.ofMillis(1));
    assertThat(locker.activity()).isEmpty();
  }

  @Test
  void ownHangingCommitDelaysReleaseByThirtySeconds() {
    start(this::begin).dispose();
    commits.beforeCommit(transaction);

    assertHeldFor(Duration.ofSeconds(30));
  }

  @Test
  void ownTransactionThatNeverCommitsDelaysReleaseByFiveSeconds() {
    start(this::begin).dispose();

    assertHeldFor(Duration.ofMillis(5_005));
  }

  @Test
  void secondTransactionOnSubscribingThreadIsNotTreatedAsOwn() {
    start(
            () -> {
              commits.beforeBegin(new SimpleTransactionStatus());
              begin();
            })
        .dispose();

    assertHeldFor(Duration.ofMillis(5));
  }

  @Test
  void otherHangingCommitDelaysReleaseByFiveSeconds() {
    Disposable work = start(() -> {});
    begin();
    commits.beforeCommit(transaction);

    work.dispose();

    assertHeldFor(Duration.ofSeconds(5));
  }

  @Test
  void otherUncommittedTransactionIsRecheckedOnce() {
    Disposable work = start(() -> {});
    begin();

    work.dispose();

    assertHeldFor(Duration.ofMillis(5));
  }

  @Test
  void rollbackDelaysReleaseForLateStatement() {
    onCancel = () -> commits.beforeRollback(transaction);

    start(this::begin).dispose();

    assertHeldFor(Duration.ofMillis(50));
  }

  @Test
  void commitOfOlderTransactionCausesNoDelay() {
    begin();
    commits.beforeCommit(transaction);

    start(() -> commits.beforeBegin(new SimpleTransactionStatus())).dispose();

    assertThat(locker.activity()).isEmpty();
  }
}
