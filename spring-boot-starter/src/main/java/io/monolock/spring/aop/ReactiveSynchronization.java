// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static io.monolock.spring.aop.SuspendedTransactions.KEY;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.core.Ordered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;

/**
 * Ties locks to a reactive transaction, like {@link BlockingSynchronization}.
 *
 * <p>If a transaction is cancelled while it is suspended, Spring rolls it back without calling its
 * synchronizations, and may still resume them afterwards. A timer therefore releases the locks of a
 * transaction that shows no sign of life after a suspension.
 */
final class ReactiveSynchronization implements TransactionSynchronization, Ordered {

  private static final Duration MIN_SILENCE = Duration.ofMinutes(1);

  private final TransactionLocks locks = new TransactionLocks();
  private final TransactionSynchronizationManager manager;
  private final Disposable.Swap watchdog = Disposables.swap();
  private volatile boolean suspended;
  private volatile boolean committing;

  private ReactiveSynchronization(TransactionSynchronizationManager manager) {
    this.manager = manager;
  }

  /** Returns the locks of the context's transaction, or null if there is none. */
  static @Nullable TransactionLocks locks(TransactionContext context, boolean create) {
    var manager = new TransactionSynchronizationManager(context);
    // Concurrent calls must not register a synchronization each.
    synchronized (context) {
      if (!manager.isActualTransactionActive() || !manager.isSynchronizationActive()) {
        return null;
      }
      for (TransactionSynchronization each : manager.getSynchronizations()) {
        if (each instanceof ReactiveSynchronization own) {
          own.watchdog.update(null);
          return own.locks;
        }
      }
      if (!create) {
        return null;
      }
      ReactiveSynchronization created = new ReactiveSynchronization(manager);
      manager.registerSynchronization(created);
      return created.locks;
    }
  }

  static @Nullable Object suspended(TransactionContext context) {
    return context.getResources().get(KEY);
  }

  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public Mono<Void> suspend() {
    return Mono.fromRunnable(
        () -> {
          Object earlier = manager.unbindResourceIfPossible(KEY);
          manager.bindResource(KEY, SuspendedTransactions.push(locks, earlier));
          suspended = true;
          watch();
        });
  }

  @Override
  public Mono<Void> resume() {
    return Mono.fromRunnable(
        () -> {
          Object earlier = SuspendedTransactions.pop(manager.unbindResourceIfPossible(KEY));
          if (earlier != null) {
            manager.bindResource(KEY, earlier);
          }
          suspended = false;
          watch();
        });
  }

  private void watch() {
    Duration silence = Collections.max(List.of(MIN_SILENCE, locks.longestTtl()));
    watchdog.update(Mono.delay(silence).subscribe(tick -> onSilence(), schedulerIsGone -> {}));
  }

  private void onSilence() {
    boolean innerTransactionRuns = suspended && manager.isSynchronizationActive();
    if (innerTransactionRuns || !locks.gate().isIdle()) {
      watch();
    } else {
      locks.abandon();
    }
  }

  @Override
  public Mono<Void> beforeCommit(boolean readOnly) {
    return Mono.defer(locks::verify).doOnSuccess(none -> committing = true);
  }

  @Override
  public Mono<Void> beforeCompletion() {
    return committing ? Mono.empty() : Mono.fromRunnable(locks::onRollingBack);
  }

  @Override
  public Mono<Void> afterCommit() {
    return Mono.defer(locks::complete);
  }

  @Override
  public Mono<Void> afterCompletion(int status) {
    watchdog.dispose();
    return Mono.defer(locks::complete);
  }
}
