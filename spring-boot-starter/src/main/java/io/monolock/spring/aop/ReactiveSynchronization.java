// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static io.monolock.spring.aop.SuspendedTransactions.KEY;

import org.jspecify.annotations.Nullable;
import org.springframework.core.Ordered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import reactor.core.publisher.Mono;

/** Ties locks to a reactive transaction, like {@link BlockingSynchronization}. */
final class ReactiveSynchronization implements TransactionSynchronization, Ordered {

  private final TransactionLocks locks = new TransactionLocks();
  private final TransactionSynchronizationManager manager;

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
        });
  }

  @Override
  public Mono<Void> beforeCommit(boolean readOnly) {
    return Mono.defer(locks::verify);
  }

  @Override
  public Mono<Void> afterCommit() {
    return Mono.defer(locks::complete);
  }

  @Override
  public Mono<Void> afterCompletion(int status) {
    return Mono.defer(locks::complete);
  }
}
