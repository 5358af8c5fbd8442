// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import org.jspecify.annotations.Nullable;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Records when the blocking transactions of each thread began. */
final class BeginTimes implements TransactionExecutionListener {

  private record Begin(long nanoTime, @Nullable Begin outer) {}

  private static final Object INNERMOST = BeginTimes.class;

  /** Returns whether the thread's innermost transaction was already running at that time. */
  static boolean beganBefore(long nanoTime) {
    return TransactionSynchronizationManager.getResource(INNERMOST) instanceof Begin begin
        && begin.nanoTime - nanoTime < 0;
  }

  @Override
  public void afterBegin(TransactionExecution transaction, @Nullable Throwable failure) {
    if (failure == null && transaction.isNewTransaction()) {
      Object outer = TransactionSynchronizationManager.unbindResourceIfPossible(INNERMOST);
      TransactionSynchronizationManager.bindResource(
          INNERMOST, new Begin(System.nanoTime(), (Begin) outer));
    }
  }

  @Override
  public void afterCommit(TransactionExecution transaction, @Nullable Throwable failure) {
    if (transaction.isNewTransaction()
        && TransactionSynchronizationManager.unbindResourceIfPossible(INNERMOST)
            instanceof Begin ended
        && ended.outer != null) {
      TransactionSynchronizationManager.bindResource(INNERMOST, ended.outer);
    }
  }

  @Override
  public void afterRollback(TransactionExecution transaction, @Nullable Throwable failure) {
    afterCommit(transaction, failure);
  }
}
