// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.ReactiveLocker;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;

/**
 * Connects the transaction managers and the locker builder of a context to {@link Transactions}.
 */
public final class TransactionPostProcessor implements BeanPostProcessor, PriorityOrdered {

  private final Transactions transactions;

  public TransactionPostProcessor(Transactions transactions) {
    this.transactions = transactions;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof ConfigurableTransactionManager manager) {
      transactions.listenTo(manager);
    } else if (bean instanceof ReactiveLocker.Builder builder
        && name.equals("monolockLockerBuilder")) {
      return builder.onEachAcquisition(transactions::watchDirectAcquisition);
    }
    return bean;
  }

  /** As a priority post-processor, it sees a manager before any proxy hides it. */
  @Override
  public int getOrder() {
    return LOWEST_PRECEDENCE;
  }
}
