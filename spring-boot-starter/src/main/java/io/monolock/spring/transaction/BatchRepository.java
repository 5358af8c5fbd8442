// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.beans.BeansException;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.util.ClassUtils;

/**
 * Decides which transactions of Spring Batch's job repository may commit after a lock is lost.
 * Batch must record that a job has failed, or the job could not be restarted. It must not create an
 * execution, which starts a job or a step.
 */
final class BatchRepository {

  /** Spring names a transaction after the class and the method that start it. */
  private static final String PACKAGE = "org.springframework.batch.core.repository.";

  /** Queries change nothing, and Batch needs them to collect the outcome of remote partitions. */
  private static final Pattern UPDATE_OR_QUERY =
      Pattern.compile(".*\\.(update|get|find|count|is)\\w*");

  private static final String CONTEXTS = "org.springframework.batch.core.scope.context.";

  private BatchRepository() {}

  static boolean isPresent() {
    return ClassUtils.isPresent(CONTEXTS + "JobContext", null);
  }

  static boolean owns(TransactionExecution transaction) {
    return transaction.getTransactionName().startsWith(PACKAGE);
  }

  /** Inside a chunk's transaction, an update would record progress that is then rolled back. */
  static boolean recordsOutcome(TransactionExecution transaction) {
    return owns(transaction)
        && UPDATE_OR_QUERY.matcher(transaction.getTransactionName()).matches()
        && !isNested(transaction);
  }

  /**
   * Returns whether a transaction saves a running job's context, as Batch does after each step. The
   * method for a step's context has the same name, but its failure would prevent a restart.
   */
  static boolean followsStep(TransactionExecution transaction) {
    return owns(transaction)
        && transaction.getTransactionName().endsWith(".updateExecutionContext")
        && isJobRunning()
        && !isStepRunning();
  }

  /** Returns whether the calling thread runs a job that has not ended. */
  static boolean isJobRunning() {
    Object job = contextOf("JobSynchronizationManager");
    try {
      return job != null
          && new BeanWrapperImpl(job).getPropertyValue("jobExecution.endTime") == null;
    } catch (BeansException e) {
      return false; // The next step that starts on this thread is still vetoed.
    }
  }

  static boolean isStepRunning() {
    return contextOf("StepSynchronizationManager") != null;
  }

  /** Uses reflection, because the public types of Batch 5 and 6 are in different packages. */
  private static @Nullable Object contextOf(String holder) {
    try {
      return ClassUtils.forName(CONTEXTS + holder, null).getMethod("getContext").invoke(null);
    } catch (ReflectiveOperationException e) {
      return null;
    }
  }

  /**
   * Spring also suspends the empty scope of NOT_SUPPORTED, and has no getter that distinguishes it
   * from a transaction. A listener cannot tell either: it is called after the suspension, and never
   * for a step's manager that is not a bean.
   */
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
