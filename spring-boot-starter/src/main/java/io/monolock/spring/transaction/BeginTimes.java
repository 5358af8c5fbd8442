// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import org.jspecify.annotations.Nullable;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;

/** Records when the blocking transactions of each thread began. */
final class BeginTimes implements TransactionExecutionListener {

  private record Begin(long nanoTime, @Nullable Begin outer) {}

  private static final ThreadLocal<@Nullable Begin> INNERMOST = new ThreadLocal<>();

  /** Returns whether the thread's innermost transaction was already running at that time. */
  static boolean beganBefore(long nanoTime) {
    Begin begin = INNERMOST.get();
    return begin != null && begin.nanoTime - nanoTime < 0;
  }

  @Override
  public void afterBegin(TransactionExecution transaction, @Nullable Throwable failure) {
    if (failure == null && transaction.isNewTransaction()) {
      INNERMOST.set(new Begin(System.nanoTime(), INNERMOST.get()));
    }
  }

  @Override
  public void afterCommit(TransactionExecution transaction, @Nullable Throwable failure) {
    Begin ended = INNERMOST.get();
    if (ended != null && transaction.isNewTransaction()) {
      INNERMOST.set(ended.outer);
    }
  }

  @Override
  public void afterRollback(TransactionExecution transaction, @Nullable Throwable failure) {
    afterCommit(transaction, failure);
  }
}
