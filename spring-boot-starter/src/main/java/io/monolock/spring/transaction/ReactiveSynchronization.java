// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static io.monolock.spring.transaction.SuspendedTransactions.KEY;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.Ordered;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * Ties locks to a reactive transaction, like {@link BlockingSynchronization}.
 *
 * <p>Spring does not always report the end. It skips a synchronization that is registered while the
 * transaction completes. If a transaction is cancelled while it is suspended, Spring reports its
 * rollback to the synchronizations of the inner transaction instead, and may still resume its own
 * afterwards. A watchdog therefore looks for other signs of the end.
 */
final class ReactiveSynchronization implements TransactionSynchronization, Ordered {

  private enum State {
    ACTIVE,
    SUSPENDED,
    /** Has shown no sign of life since its suspension. */
    RESUMED,
    COMMITTING
  }

  private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);
  private static final Duration MIN_SILENCE = Duration.ofMinutes(1);
  private static final Logger LOG = LoggerFactory.getLogger(ReactiveSynchronization.class);

  private final TransactionContext context;
  private final TransactionLocks locks;
  private final ReactiveCommits commits;
  private final Disposable.Swap watchdog = Disposables.swap();
  private final AtomicReference<State> state = new AtomicReference<>(State.ACTIVE);
  private final AtomicInteger unregisteredChecks = new AtomicInteger();
  private final AtomicInteger silentChecks = new AtomicInteger();

  /** The open transactions that had this one's name at its suspension. Empty if unknown. */
  private volatile List<TransactionExecution> candidates = List.of();

  private ReactiveSynchronization(TransactionContext context, ReactiveCommits commits) {
    this.context = context;
    this.locks =
        new TransactionLocks(
            context.getCurrentTransactionName(), context.isCurrentTransactionReadOnly());
    this.commits = commits;
  }

  static CallerTransactions ofSubscriber(ContextView subscriber, ReactiveCommits commits) {
    TransactionContext context = subscriber.getOrDefault(TransactionContext.class, null);
    return context == null
        ? CallerTransactions.NONE
        : new CallerTransactions(
            locks(context, commits), SuspendedTransactions.toList(context.getResources().get(KEY)));
  }

  private static @Nullable TransactionLocks locks(
      TransactionContext context, ReactiveCommits commits) {
    // Concurrent calls must not register a synchronization each.
    synchronized (context) {
      Set<TransactionSynchronization> registered = context.getSynchronizations();
      if (registered == null || !context.isActualTransactionActive()) {
        return null;
      }
      for (TransactionSynchronization each : registered) {
        if (each instanceof ReactiveSynchronization own) {
          own.state.compareAndSet(State.RESUMED, State.ACTIVE);
          own.scheduleCheck();
          return own.locks;
        }
      }
      ReactiveSynchronization created = new ReactiveSynchronization(context, commits);
      registered.add(created);
      created.scheduleCheck();
      return created.locks;
    }
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public Mono<Void> suspend() {
    return Mono.fromRunnable(
        () -> {
          context
              .getResources()
              .compute(KEY, (key, earlier) -> SuspendedTransactions.push(locks, earlier));
          String name = locks.name();
          if (name != null && candidates.isEmpty()) {
            candidates = commits.named(name);
          }
          moveTo(State.SUSPENDED);
        });
  }

  @Override
  public Mono<Void> resume() {
    return Mono.fromRunnable(
        () -> {
          Object earlier = SuspendedTransactions.pop(context.getResources().remove(KEY));
          if (earlier != null) {
            context.getResources().put(KEY, earlier);
          }
          moveTo(State.RESUMED);
        });
  }

  @Override
  public Mono<Void> beforeCommit(boolean readOnly) {
    return Mono.defer(locks::verify).doOnSuccess(none -> onCommitting());
  }

  private void onCommitting() {
    moveTo(State.COMMITTING);
    synchronized (context) {
      Set<TransactionSynchronization> registered = context.getSynchronizations();
      if (registered != null) {
        registered.add(new LossReport(registered));
      }
    }
  }

  @Override
  public Mono<Void> beforeCompletion() {
    return state.get() == State.COMMITTING ? Mono.empty() : Mono.fromRunnable(locks::onRollingBack);
  }

  @Override
  public Mono<Void> afterCommit() {
    return Mono.defer(locks::completeAndAwaitReleases);
  }

  @Override
  public Mono<Void> afterCompletion(int status) {
    watchdog.dispose();
    return status != STATUS_COMMITTED && state.get() == State.COMMITTING
        ? Mono.fromRunnable(this::completeInBackground)
        : Mono.defer(locks::completeAndAwaitReleases);
  }

  /** The end may be that of an enclosing transaction, while this one's commit is in flight. */
  private void completeInBackground() {
    watchdog.dispose();
    if (state.get() == State.COMMITTING) {
      locks.releaseOnlyAfter(commits.endOfCommit(locks.name()));
    }
    locks.complete();
  }

  private void moveTo(State next) {
    silentChecks.set(0);
    unregisteredChecks.set(0);
    state.set(next);
  }

  private void scheduleCheck() {
    watchdog.update(Mono.delay(CHECK_INTERVAL).subscribe(tick -> check(), schedulerIsGone -> {}));
  }

  /** Repeats only while there is something to release. The next call schedules it again. */
  private void check() {
    if (staysUnregistered() || (!candidates.isEmpty() && commits.haveEnded(candidates))) {
      completeInBackground();
    } else if (staysSilent()) {
      LOG.warn(
          "Releasing the locks on {}, because their reactive transaction has not completed since"
              + " it was suspended. It was probably cancelled. If it is still running, it cannot"
              + " commit; raise the TTL.",
          Text.shown(locks.heldKeys()));
      completeInBackground();
    } else if (!locks.gate().isIdle() || locks.holdsAnyKey()) {
      scheduleCheck();
    }
  }

  /** One check is not enough, because Spring registers a synchronization just after resuming it. */
  private boolean staysUnregistered() {
    Set<TransactionSynchronization> registered = context.getSynchronizations();
    return (registered == null || !registered.contains(this))
        && state.get() != State.SUSPENDED
        && unregisteredChecks.incrementAndGet() > 1;
  }

  private boolean staysSilent() {
    State now = state.get();
    boolean innerTransactionRuns = context.getSynchronizations() != null;
    boolean inDoubt = now == State.RESUMED || (now == State.SUSPENDED && !innerTransactionRuns);
    if (!inDoubt || !locks.gate().isIdle()) {
      silentChecks.set(0);
      return false;
    }
    Duration silence = CHECK_INTERVAL.multipliedBy(silentChecks.incrementAndGet());
    return silence.compareTo(MIN_SILENCE) > 0 && silence.compareTo(locks.longestTtl()) > 0;
  }

  /** Runs last, because Spring skips the callbacks that follow a failure. */
  private final class LossReport implements TransactionSynchronization {
    private final Set<TransactionSynchronization> all;

    LossReport(Set<TransactionSynchronization> all) {
      this.all = all;
    }

    /**
     * Spring has cleared the synchronizations by now, but reads them again after a failure. Without
     * them, it would skip {@code afterCompletion} and replace the error.
     */
    @Override
    public Mono<Void> afterCommit() {
      return locks.reportLossAtRelease().doOnError(loss -> context.setSynchronizations(all));
    }
  }
}
