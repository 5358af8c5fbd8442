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
class ReactiveCommitsTest {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final ReactiveLocker locker =
      ReactiveLocker.builder(InMemoryLockStore.create())
          .timer(time)
          .publishOn(Schedulers.immediate())
          .build();
  private final ReactiveCommits commits = new ReactiveCommits(() -> time);
  private final TransactionExecution transaction = new SimpleTransactionStatus();

  @AfterEach
  void close() {
    locker.close().subscribe();
  }

  private Disposable start(Runnable onSubscribe) {
    return commits
        .guard(Mono.fromRunnable(onSubscribe).then(Mono.never()), none -> {})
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
  void ownTransactionThatNeverEndsDelaysTheReleaseByThirtySeconds() {
    start(this::begin).dispose();

    assertHeldFor(Duration.ofSeconds(30));
  }

  @Test
  void otherCommitThatNeverEndsDelaysTheReleaseByFiveSeconds() {
    Disposable work = start(() -> {});
    begin();
    commits.beforeCommit(transaction);

    work.dispose();

    assertHeldFor(Duration.ofSeconds(5));
  }

  @Test
  void otherTransactionThatIsNotCommittingCausesNoDelay() {
    Disposable work = start(() -> {});
    begin();

    work.dispose();

    assertThat(locker.activity()).isEmpty();
  }

  @Test
  void commitOfAnOlderTransactionCausesNoDelay() {
    begin();
    commits.beforeCommit(transaction);

    start(() -> commits.beforeBegin(new SimpleTransactionStatus())).dispose();

    assertThat(locker.activity()).isEmpty();
  }
}
