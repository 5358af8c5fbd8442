// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.blocking.BlockingLock;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.DefaultTransactionStatus;

/**
 * Rolls back a transaction that is about to commit inside a blocking body whose lock is known to be
 * lost.
 *
 * <p>Listening to the transaction managers, instead of adding advice, also covers transactions that
 * other beans or a {@code TransactionTemplate} start within the body.
 */
final class CommitGuard implements TransactionExecutionListener {

  /** Spring names a transaction after the class and the method that start it. */
  private static final String JOB_REPOSITORY = "org.springframework.batch.core.repository.";

  @Override
  public void beforeCommit(TransactionExecution transaction) {
    if (!recordsJobOutcome(transaction)) {
      BlockingLock.ensureNoneLost();
    }
    // Checks again, because callbacks that run after the synchronization may be slow or take locks.
    TransactionLocks locks = BlockingSynchronization.existingLocks();
    if (locks != null) {
      BlockingSteps.await(locks.verify());
    }
  }

  /**
   * Spring Batch must be able to record that a job has failed, or it could not be launched again.
   * Inside a chunk's transaction, its repository would record progress that is then rolled back.
   */
  private static boolean recordsJobOutcome(TransactionExecution transaction) {
    return transaction.getTransactionName().startsWith(JOB_REPOSITORY) && !isNested(transaction);
  }

  /** Spring also suspends the empty scope of NOT_SUPPORTED, and has no getter that tells which. */
  private static boolean isNested(TransactionExecution transaction) {
    Object suspended =
        transaction instanceof DefaultTransactionStatus status
            ? status.getSuspendedResources()
            : null;
    if (suspended == null) {
      return false;
    }
    DirectFieldAccessor fields = new DirectFieldAccessor(suspended);
    return !fields.isReadableProperty("wasActive")
        || Boolean.TRUE.equals(fields.getPropertyValue("wasActive"));
  }
}
