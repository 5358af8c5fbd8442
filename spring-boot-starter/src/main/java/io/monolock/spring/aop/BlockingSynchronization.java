// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static io.monolock.spring.aop.SuspendedTransactions.KEY;

import org.jspecify.annotations.Nullable;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Ties locks to the blocking transaction of the current thread. */
final class BlockingSynchronization implements TransactionSynchronization {

  private final TransactionLocks locks = new TransactionLocks();

  private BlockingSynchronization() {}

  /** Returns the locks of the current transaction, or null if there is none or it has ended. */
  static @Nullable TransactionLocks locks(boolean create) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) {
      return null;
    }
    for (TransactionSynchronization each :
        TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof BlockingSynchronization own) {
        return own.locks.isCompleted() ? null : own.locks;
      }
    }
    if (!create) {
      return null;
    }
    BlockingSynchronization created = new BlockingSynchronization();
    TransactionSynchronizationManager.registerSynchronization(created);
    return created.locks;
  }

  static @Nullable Object suspended() {
    return TransactionSynchronizationManager.getResource(KEY);
  }

  /** First, because callbacks after the commit may need the same keys in a new transaction. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void suspend() {
    Object earlier = TransactionSynchronizationManager.unbindResourceIfPossible(KEY);
    TransactionSynchronizationManager.bindResource(KEY, SuspendedTransactions.push(locks, earlier));
  }

  @Override
  public void resume() {
    Object earlier =
        SuspendedTransactions.pop(TransactionSynchronizationManager.unbindResourceIfPossible(KEY));
    if (earlier != null) {
      TransactionSynchronizationManager.bindResource(KEY, earlier);
    }
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    Futures.awaitUninterruptibly(locks.verify());
  }

  @Override
  public void afterCommit() {
    Futures.awaitUninterruptibly(locks.complete());
  }

  @Override
  public void afterCompletion(int status) {
    Futures.awaitUninterruptibly(locks.complete());
  }
}
