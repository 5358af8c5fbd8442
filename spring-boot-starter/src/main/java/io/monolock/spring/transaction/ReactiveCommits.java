// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** Tracks the reactive transactions that can still commit. */
final class ReactiveCommits implements TransactionExecutionListener {

  /** Limits the wait for a transaction that a lock protects. */
  static final Duration OWN_TRANSACTION_TIMEOUT = Duration.ofSeconds(30);

  /** Limits the wait for a transaction that may be unrelated. */
  static final Duration OTHER_COMMIT_TIMEOUT = Duration.ofSeconds(5);

  /** Spring skips its listeners on some error paths, so the end is polled for. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(5);

  /** Transactions are numbered in the order in which they begin. */
  record Progress(long number, Thread beganOn, long previousOnThread, boolean committing) {}

  private final Supplier<Scheduler> timer;
  private final AtomicLong lastNumber = new AtomicLong();

  // Guarded by this. Weak, because Spring never ends a transaction that is cancelled as it begins.
  private final Map<TransactionExecution, Progress> beginning = new WeakHashMap<>();
  private final Map<TransactionExecution, Progress> open = new WeakHashMap<>();
  private final Map<Thread, Long> lastByThread = new WeakHashMap<>();

  ReactiveCommits(Supplier<Scheduler> timer) {
    this.timer = timer;
  }

  @Override
  public synchronized void beforeBegin(TransactionExecution transaction) {
    long number = lastNumber.incrementAndGet();
    Thread thread = Thread.currentThread();
    long previous = Objects.requireNonNullElse(lastByThread.put(thread, number), 0L);
    beginning.put(transaction, new Progress(number, thread, previous, false));
  }

  @Override
  public synchronized void afterBegin(
      TransactionExecution transaction, @Nullable Throwable failure) {
    Progress progress = beginning.remove(transaction);
    if (progress != null && failure == null) {
      open.put(transaction, progress);
    }
  }

  @Override
  public synchronized void beforeCommit(TransactionExecution transaction) {
    open.computeIfPresent(
        transaction,
        (same, was) -> new Progress(was.number(), was.beganOn(), was.previousOnThread(), true));
  }

  @Override
  public synchronized void afterCommit(
      TransactionExecution transaction, @Nullable Throwable failure) {
    open.remove(transaction);
  }

  @Override
  public synchronized void beforeRollback(TransactionExecution transaction) {
    open.remove(transaction);
  }

  /** A failed commit is rolled back without {@link #beforeRollback}. */
  @Override
  public synchronized void afterRollback(
      TransactionExecution transaction, @Nullable Throwable failure) {
    open.remove(transaction);
  }

  long lastNumber() {
    return lastNumber.get();
  }

  Scheduler timer() {
    return timer.get();
  }

  /**
   * Returns the end of a commit that is known only by its transaction's name. It may still be in
   * its callbacks, which precede {@link #beforeCommit}.
   */
  CompletableFuture<?> endOfCommit(@Nullable String name) {
    List<TransactionExecution> candidates = name == null ? List.of() : named(name);
    return pollUntil(() -> candidates.isEmpty() || candidates.stream().anyMatch(this::hasEnded))
        .take(OTHER_COMMIT_TIMEOUT, timer())
        .then(Mono.defer(() -> endOf(find((transaction, progress) -> progress.committing()))))
        .take(OWN_TRANSACTION_TIMEOUT, timer())
        .onErrorComplete()
        .toFuture();
  }

  /** Returns the transactions of that name that can still commit. */
  List<TransactionExecution> named(String name) {
    return find((transaction, progress) -> transaction.getTransactionName().equals(name));
  }

  boolean haveEnded(List<TransactionExecution> transactions) {
    return transactions.stream().allMatch(this::hasEnded);
  }

  synchronized boolean hasEnded(TransactionExecution transaction) {
    return transaction.isCompleted() || !open.containsKey(transaction);
  }

  private synchronized boolean isCommitting(TransactionExecution transaction) {
    Progress progress = open.get(transaction);
    return progress != null && progress.committing() && !transaction.isCompleted();
  }

  synchronized List<TransactionExecution> find(BiPredicate<TransactionExecution, Progress> test) {
    List<TransactionExecution> found = new ArrayList<>();
    open.forEach(
        (transaction, progress) -> {
          if (!transaction.isCompleted() && test.test(transaction, progress)) {
            found.add(transaction);
          }
        });
    return found;
  }

  Mono<Void> endOf(List<TransactionExecution> transactions) {
    return haveEnded(transactions) ? Mono.empty() : pollUntil(() -> haveEnded(transactions));
  }

  /** Waits one interval first, for a commit that has started but not reached this listener. */
  Mono<Void> untilNoneCommits(List<TransactionExecution> transactions) {
    return pollUntil(() -> transactions.stream().noneMatch(this::isCommitting));
  }

  private Mono<Void> pollUntil(BooleanSupplier condition) {
    return Mono.delay(POLL_INTERVAL, timer()).repeat(() -> !condition.getAsBoolean()).then();
  }
}
