// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.Lock;
import io.monolock.reactor.CurrentLock;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.ContextView;

/**
 * Keeps the lock of cancelled work until the commits that the work may have started have ended. A
 * cancellation does not stop a reactive commit, and the next holder must see its writes.
 *
 * <p>Spring does not tell a listener in which subscription a transaction runs. A transaction is
 * known to be the work's own if it begins during the work's {@code subscribe} call, as that of a
 * {@code @Transactional} method does. Any other transaction that began after the work may be its
 * own too, so it is awaited if it is committing, with a shorter limit.
 */
final class ReactiveCommits implements TransactionExecutionListener {

  static final Duration OWN_TRANSACTION_TIMEOUT = Duration.ofSeconds(30);
  static final Duration OTHER_COMMIT_TIMEOUT = Duration.ofSeconds(5);

  /** Spring skips its listeners on some error paths, so the end is polled for. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(5);

  private static final Logger LOG = LoggerFactory.getLogger(ReactiveCommits.class);

  private record Progress(long number, Thread beganOn, boolean committing) {}

  private final Supplier<Scheduler> timer;
  private final AtomicLong lastNumber = new AtomicLong();

  // Guarded by this. Weak, because Spring never ends a transaction that is cancelled as it begins.
  private final Map<TransactionExecution, Progress> beginning = new WeakHashMap<>();
  private final Map<TransactionExecution, Progress> open = new WeakHashMap<>();

  ReactiveCommits(Supplier<Scheduler> timer) {
    this.timer = timer;
  }

  @Override
  public synchronized void beforeBegin(TransactionExecution transaction) {
    beginning.put(
        transaction, new Progress(lastNumber.incrementAndGet(), Thread.currentThread(), false));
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
        transaction, (same, was) -> new Progress(was.number(), was.beganOn(), true));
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

  /**
   * Makes a cancellation of the work delay the release of its {@link CurrentLock}.
   *
   * @param onDelay receives the end of the delay, for further locks that protect the work
   */
  <T> Flux<T> guard(Publisher<T> work, Consumer<CompletableFuture<?>> onDelay) {
    return new Flux<>() {
      @Override
      public void subscribe(CoreSubscriber<? super T> subscriber) {
        Run run = new Run(subscriber.currentContext(), onDelay);
        Flux.from(work).doFinally(run::onEnded).hide().subscribe(subscriber);
        run.onSubscribed();
      }
    };
  }

  /** Returns the end of all commits that are in flight. */
  CompletableFuture<?> endOfCommits() {
    return endOf(find((transaction, progress) -> progress.committing()))
        .take(OWN_TRANSACTION_TIMEOUT, timer.get())
        .toFuture();
  }

  /** Returns the transactions of that name that can still commit. */
  List<TransactionExecution> named(String name) {
    return find((transaction, progress) -> transaction.getTransactionName().equals(name));
  }

  synchronized boolean haveEnded(List<TransactionExecution> transactions) {
    return transactions.stream().allMatch(each -> each.isCompleted() || !open.containsKey(each));
  }

  private synchronized List<TransactionExecution> find(
      BiPredicate<TransactionExecution, Progress> test) {
    List<TransactionExecution> found = new ArrayList<>();
    open.forEach(
        (transaction, progress) -> {
          if (!transaction.isCompleted() && test.test(transaction, progress)) {
            found.add(transaction);
          }
        });
    return found;
  }

  private Mono<Void> endOf(List<TransactionExecution> transactions) {
    return Mono.delay(POLL_INTERVAL, timer.get()).repeat(() -> !haveEnded(transactions)).then();
  }

  /** One subscription to guarded work. */
  private final class Run {

    private final ContextView context;
    private final Consumer<CompletableFuture<?>> onDelay;
    private final Thread thread = Thread.currentThread();
    private final long lastBefore = lastNumber.get();
    private volatile long lastOwn = Long.MAX_VALUE;

    Run(ContextView context, Consumer<CompletableFuture<?>> onDelay) {
      this.context = context;
      this.onDelay = onDelay;
    }

    void onSubscribed() {
      lastOwn = lastNumber.get();
    }

    /** The cancellation has reached the work, so a transaction that it stops is rolling back. */
    void onEnded(SignalType signal) {
      if (signal == SignalType.CANCEL && lastNumber.get() > lastBefore) {
        CurrentLock.of(context).ifPresent(this::delayRelease);
      }
    }

    private void delayRelease(Lock lock) {
      var own =
          writers(progress -> progress.number() <= lastOwn && progress.beganOn().equals(thread));
      var committing = writers(Progress::committing);
      if (own.isEmpty() && committing.isEmpty()) {
        return;
      }
      CompletableFuture<?> ended =
          endOf(own)
              .timeout(OWN_TRANSACTION_TIMEOUT, Mono.fromRunnable(() -> warn(lock)), timer.get())
              .and(endOf(committing).take(OTHER_COMMIT_TIMEOUT, timer.get()))
              .onErrorComplete()
              .toFuture();
      onDelay.accept(ended);
      lock.releaseAfter(Mono.fromFuture(ended, true)).subscribe(null, loggedByLocker -> {});
    }

    private List<TransactionExecution> writers(Predicate<Progress> test) {
      return find(
          (transaction, progress) ->
              progress.number() > lastBefore && !transaction.isReadOnly() && test.test(progress));
    }

    private void warn(Lock lock) {
      LOG.warn(
          "Releasing the lock on {} although the transaction of its cancelled call has not ended"
              + " after {} s. The next holder can miss its writes. Check the database, or set"
              + " finishOnCancel = true to wait without this limit.",
          LockKeys.shown(lock.keys()),
          OWN_TRANSACTION_TIMEOUT.toSeconds());
    }
  }
}
