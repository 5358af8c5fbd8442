// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.blocking.BlockingLock;
import java.util.ArrayList;
import java.util.List;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;

/**
 * Rolls back a transaction that is about to commit inside a blocking body whose lock is known to be
 * lost.
 *
 * <p>Listening to the transaction managers, instead of adding advice, also covers transactions that
 * other beans or a {@code TransactionTemplate} start within the body.
 */
final class CommitGuard
    implements BeanPostProcessor, PriorityOrdered, TransactionExecutionListener {

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof PlatformTransactionManager
        && bean instanceof ConfigurableTransactionManager manager) {
      // copied because the application may have set an immutable collection
      List<TransactionExecutionListener> listeners =
          new ArrayList<>(manager.getTransactionExecutionListeners());
      listeners.add(this);
      manager.setTransactionExecutionListeners(listeners);
    }
    return bean;
  }

  @Override
  public void beforeCommit(TransactionExecution transaction) {
    BlockingLock.ensureNoneLost();
    // Checks again, because callbacks that run after the synchronization may be slow or take locks.
    TransactionLocks locks = BlockingSynchronization.locks(false);
    if (locks != null) {
      Futures.awaitUninterruptibly(locks.verify());
    }
  }

  /** As a priority post-processor, it sees a manager before any proxy hides it. */
  @Override
  public int getOrder() {
    return LOWEST_PRECEDENCE;
  }
}
