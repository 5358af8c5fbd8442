// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.AcquisitionHook;
import io.monolock.reactor.ReentrantLocker;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.target.AbstractBeanFactoryBasedTargetSource;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.properties.bind.BindResult;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextAware;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;
import reactor.core.publisher.Mono;

/** Connects the transaction managers and the lockers of a context to {@link Transactions}. */
public final class TransactionPostProcessor
    implements BeanPostProcessor, PriorityOrdered, ApplicationContextAware {

  private final int lockOrder;
  private @Nullable Transactions transactions;

  /** One instance, so that a locker from the builder bean does not get it twice. */
  private final UnaryOperator<Mono<Lock>> watch = this::watch;

  /** Takes the order of the lock advice. */
  public TransactionPostProcessor(int lockOrder) {
    this.lockOrder = lockOrder;
  }

  @Override
  public void setApplicationContext(ApplicationContext context) {
    BindResult<Boolean> holdUntilCommit =
        Binder.get(context.getEnvironment()).bind("monolock.hold-until-commit", Boolean.class);
    transactions =
        new Transactions(
            context.getAutowireCapableBeanFactory(),
            lockOrder,
            holdUntilCommit.isBound() ? holdUntilCommit.get() : null);
  }

  /** Returns the integration for this context. */
  public Transactions transactions() {
    return requireNonNull(transactions);
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof ConfigurableTransactionManager manager && !forwardsToBean(manager)) {
      transactions().listenTo(manager);
    } else if (bean instanceof ReactiveLocker.Builder builder
        && name.equals("monolockLockerBuilder")) {
      return builder.onEachAcquisition(watch);
    } else if ((bean instanceof ReentrantLocker view ? view.unwrap() : bean)
        instanceof AcquisitionHook locker) {
      locker.onEachAcquisition(watch);
    } else if (!forwardsToBean(bean)) {
      BatchJobs.listenIfJob(bean);
    }
    return bean;
  }

  private Mono<Lock> watch(Mono<Lock> acquisition) {
    return transactions().watchDirectAcquisition(acquisition);
  }

  /** A call to a scoped or lazy proxy would create its target, which is post-processed itself. */
  private static boolean forwardsToBean(Object bean) {
    return bean instanceof Advised proxy
        && proxy.getTargetSource() instanceof AbstractBeanFactoryBasedTargetSource;
  }

  /** As a priority post-processor, it sees a manager before any proxy hides it. */
  @Override
  public int getOrder() {
    return LOWEST_PRECEDENCE;
  }
}
