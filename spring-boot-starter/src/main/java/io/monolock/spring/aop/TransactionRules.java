// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.BeanFactoryTransactionAttributeSourceAdvisor;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rules for locked methods that are also transactional. Instantiated only if spring-tx is present.
 */
final class TransactionRules {

  private static final Logger LOG = LoggerFactory.getLogger(TransactionRules.class);

  private final BeanFactory beans;

  TransactionRules(BeanFactory beans) {
    this.beans = beans;
  }

  /** Warns if the transaction would not cover the work, or the lock would not cover the commit. */
  void warnIfUnsafe(LockedMethod method, int lockOrder) {
    Advice advice = adviceOf(method);
    if (advice == null) {
      return;
    }
    if (advice.order() <= lockOrder) {
      LOG.warn(
          "{}: the lock may be released before the commit, because the transaction advice has"
              + " order {}. Set the order in @EnableTransactionManagement above {}, or omit it.",
          method,
          advice.order(),
          lockOrder);
    }
    if (method.result() != ResultType.BLOCKING && hasBlockingManager(advice)) {
      LOG.warn(
          "{}: the method is asynchronous but @Transactional uses a blocking transaction manager,"
              + " so the transaction ends before the work runs and cannot roll it back. Return a"
              + " plain value or void, or use a ReactiveTransactionManager.",
          method);
    }
  }

  /**
   * Prevents the commit of a caller's transaction that the method joined before losing its lock.
   * The loss is thrown outside the method's transaction advice, so a caller could catch it and
   * commit.
   */
  void vetoJoinedTransaction(LockedMethod method, LockException loss) {
    Advice advice = adviceOf(method);
    if (advice != null
        && advice.joinsCaller()
        && TransactionSynchronizationManager.isActualTransactionActive()
        && TransactionSynchronizationManager.isSynchronizationActive()) {
      TransactionSynchronizationManager.registerSynchronization(
          new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean readOnly) {
              throw loss;
            }
          });
    }
  }

  private @Nullable Advice adviceOf(LockedMethod locked) {
    for (var advisor : beans.getBeanProvider(BeanFactoryTransactionAttributeSourceAdvisor.class)) {
      if (advisor.getAdvice() instanceof TransactionInterceptor interceptor) {
        var source = interceptor.getTransactionAttributeSource();
        TransactionAttribute attribute =
            source == null
                ? null
                : source.getTransactionAttribute(locked.method(), locked.beanClass());
        if (attribute != null) {
          return new Advice(advisor.getOrder(), attribute, interceptor.getTransactionManager());
        }
      }
    }
    return null;
  }

  private boolean hasBlockingManager(Advice advice) {
    String qualifier = advice.attribute().getQualifier();
    try {
      TransactionManager manager =
          qualifier != null && !qualifier.isBlank()
              ? BeanFactoryAnnotationUtils.qualifiedBeanOfType(
                  beans, TransactionManager.class, qualifier)
              : Objects.requireNonNullElseGet(
                  advice.defaultManager(), () -> beans.getBean(TransactionManager.class));
      return !(manager instanceof ReactiveTransactionManager);
    } catch (BeansException e) {
      return false; // Spring reports a missing or ambiguous manager when the method is called
    }
  }

  private record Advice(
      int order, TransactionAttribute attribute, @Nullable TransactionManager defaultManager) {

    /** A nested transaction has its own commit step, which {@link CommitGuard} checks. */
    boolean joinsCaller() {
      int propagation = attribute.getPropagationBehavior();
      return propagation == TransactionDefinition.PROPAGATION_REQUIRED
          || propagation == TransactionDefinition.PROPAGATION_SUPPORTS
          || propagation == TransactionDefinition.PROPAGATION_MANDATORY;
    }
  }
}
