// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static io.monolock.spring.transaction.ReactiveCommits.OTHER_COMMIT_TIMEOUT;
import static io.monolock.spring.transaction.ReactiveCommits.OWN_TRANSACTION_TIMEOUT;

import io.monolock.Lock;
import io.monolock.internal.Text;
import io.monolock.reactor.CurrentLock;
import io.monolock.spring.transaction.ReactiveCommits.Progress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.TransactionExecution;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.ContextView;

/**
 * Keeps the lock of one cancelled subscription while the database can still apply its writes. A
 * cancellation does not stop a reactive commit, and the next holder must see its result.
 *
 * <p>Spring does not tell a listener in which subscription a transaction runs. A transaction is
 * taken to be the work's own if it is the first to begin in the {@code subscribe} call of the work
 * or of nested locked work, as that of a {@code @Transactional} method does. Any other transaction
 * that began after the work may be its own too, so it is awaited if it is committing.
 */
final class CancellationGuard {

  /**
   * A driver can send a statement that races with the cancellation after the rollback, where it
   * commits by itself. Nothing reports such a statement, so the lock can only allow time for it.
   */
  private static final Duration LATE_STATEMENT_GRACE = Duration.ofMillis(50);

  private static final Logger LOG = LoggerFactory.getLogger(CancellationGuard.class);

  private final ReactiveCommits commits;
  private final Thread thread = Thread.currentThread();
  private final long lastBefore;
  private volatile long lastOwn = Long.MAX_VALUE;
  private final @Nullable CancellationGuard enclosing;
  private final Set<CancellationGuard> nested = ConcurrentHashMap.newKeySet();

  /** The candidates before the cancellation reached the work and rolled some of them back. */
  private volatile List<TransactionExecution> beforeCancel = List.of();

  private CancellationGuard(ReactiveCommits commits, ContextView context) {
    this.commits = commits;
    this.lastBefore = commits.lastNumber();
    this.enclosing = context.getOrDefault(CancellationGuard.class, null);
  }

  /**
   * Makes a cancellation of the work delay the release of its {@link CurrentLock}.
   *
   * @param inWritableTransaction whether the work runs in such a transaction of its caller
   * @param onDelay receives the end of the delay, for further locks that protect the work
   */
  static <T> Flux<T> guard(
      Publisher<T> work,
      ReactiveCommits commits,
      boolean inWritableTransaction,
      Consumer<CompletableFuture<?>> onDelay) {
    return new Flux<>() {
      @Override
      public void subscribe(CoreSubscriber<? super T> subscriber) {
        ContextView context = subscriber.currentContext();
        CancellationGuard guard = new CancellationGuard(commits, context);
        if (guard.enclosing != null) {
          guard.enclosing.nested.add(guard);
        }
        Flux.from(work)
            .doOnNext(element -> guard.onStarted())
            .doOnCancel(() -> guard.beforeCancel = guard.candidates(any -> true))
            .doFinally(
                signal -> {
                  Optional<CompletableFuture<?>> delay =
                      signal == SignalType.CANCEL
                          ? CurrentLock.of(context)
                              .flatMap(lock -> guard.delayRelease(lock, inWritableTransaction))
                          : Optional.empty();
                  delay.ifPresentOrElse(
                      end -> onDelay.accept(end.thenRun(guard::detach)), guard::detach);
                })
            .contextWrite(outer -> outer.put(CancellationGuard.class, guard))
            .hide()
            .subscribe(subscriber);
        guard.onStarted();
      }
    };
  }

  /** An element ends the start too, because the subscriber may begin a transaction for it. */
  private void onStarted() {
    if (lastOwn == Long.MAX_VALUE) {
      lastOwn = commits.lastNumber();
    }
  }

  private void detach() {
    if (enclosing != null) {
      enclosing.nested.remove(this);
    }
  }

  /** Returns the open, writable transactions that began after the work and pass the test. */
  private List<TransactionExecution> candidates(Predicate<Progress> test) {
    return commits.lastNumber() == lastBefore
        ? List.of()
        : commits.find(
            (transaction, progress) ->
                progress.number() > lastBefore && !transaction.isReadOnly() && test.test(progress));
  }

  private boolean owns(Progress progress) {
    return (progress.number() > lastBefore
            && progress.number() <= lastOwn
            && progress.previousOnThread() <= lastBefore
            && progress.beganOn().equals(thread))
        || nested.stream().anyMatch(each -> each.owns(progress));
  }

  private Optional<CompletableFuture<?>> delayRelease(Lock lock, boolean inWritableTransaction) {
    Scheduler timer = commits.timer();
    List<TransactionExecution> candidates = candidates(any -> true);
    List<TransactionExecution> own = candidates(this::owns);
    boolean mayRollBack =
        inWritableTransaction
            || !own.isEmpty()
            || beforeCancel.stream().anyMatch(commits::hasEnded);
    if (!mayRollBack && candidates.isEmpty()) {
      return Optional.empty();
    }
    CompletableFuture<?> ended =
        Mono.when(
                commits
                    .endOf(own)
                    // A transaction that is not committing by then may be detached work that
                    // waits for the lock.
                    .take(OTHER_COMMIT_TIMEOUT, timer)
                    .then(commits.untilNoneCommits(own))
                    .timeout(OWN_TRANSACTION_TIMEOUT, Mono.fromRunnable(() -> warn(lock)), timer),
                commits.untilNoneCommits(candidates).take(OTHER_COMMIT_TIMEOUT, timer),
                mayRollBack ? Mono.delay(LATE_STATEMENT_GRACE, timer) : Mono.empty())
            .onErrorComplete()
            .toFuture();
    lock.releaseAfter(Mono.fromFuture(ended, true)).subscribe(null, loggedByLocker -> {});
    return Optional.of(ended);
  }

  private static void warn(Lock lock) {
    LOG.warn(
        "Releasing the lock on {} although the transaction of its cancelled call has not ended"
            + " after {} s. The next holder can miss its writes. Check the database, or set"
            + " finishOnCancel = true to wait without this limit.",
        Text.shown(lock.keys()),
        OWN_TRANSACTION_TIMEOUT.toSeconds());
  }
}
