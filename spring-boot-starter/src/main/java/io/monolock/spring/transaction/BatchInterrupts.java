// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.blocking.BlockingLock;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;

/**
 * Confines the interrupt for a lost lock to the transactions of a Spring Batch job's steps, where
 * the application's code runs. Elsewhere in a job it could keep Batch from recording the failure,
 * or make it abandon running partitions. {@link CommitGuard} fails the job there.
 */
final class BatchInterrupts implements TransactionExecutionListener {

  @Override
  public void beforeBegin(TransactionExecution transaction) {
    suspendFor(transaction);
  }

  @Override
  public void afterBegin(TransactionExecution transaction, @Nullable Throwable failure) {
    if (failure == null
        && BlockingLock.current().isPresent()
        && !BatchRepository.owns(transaction)
        && BatchRepository.isStepRunning()) {
      BlockingLock.allowInterrupts(true);
    }
  }

  @Override
  public void beforeCommit(TransactionExecution transaction) {
    suspendFor(transaction);
  }

  @Override
  public void afterCommit(TransactionExecution transaction, @Nullable Throwable failure) {
    resumeAfterJob(transaction);
  }

  @Override
  public void beforeRollback(TransactionExecution transaction) {
    suspendFor(transaction);
  }

  @Override
  public void afterRollback(TransactionExecution transaction, @Nullable Throwable failure) {
    resumeAfterJob(transaction);
  }

  private static void suspendFor(TransactionExecution transaction) {
    if (BlockingLock.current().isPresent()
        && (BatchRepository.owns(transaction) || BatchRepository.isJobRunning())) {
      BlockingLock.allowInterrupts(false);
    }
  }

  private static void resumeAfterJob(TransactionExecution transaction) {
    if (BatchRepository.owns(transaction) && !BatchRepository.isJobRunning()) {
      BlockingLock.allowInterrupts(true);
    }
  }
}
