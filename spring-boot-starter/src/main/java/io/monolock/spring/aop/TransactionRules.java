// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.spring.aop.TransactionCall.Participation;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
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
import org.springframework.transaction.reactive.TransactionContext;
import reactor.util.context.ContextView;

/** Decides how a locked call relates to transactions. Instantiated only if spring-tx is present. */
final class TransactionRules {

  private static final Logger LOG = LoggerFactory.getLogger(TransactionRules.class);

  private final BeanFactory beans;
  private final boolean holdsUntilCommitByDefault;
  private final Map<LockedMethod, Optional<Advice>> advices = new ConcurrentHashMap<>();

  TransactionRules(BeanFactory beans, boolean holdsUntilCommitByDefault) {
    this.beans = beans;
    this.holdsUntilCommitByDefault = holdsUntilCommitByDefault;
  }

  /** Returns the call as part of the thread's transaction, or null if it is not part of one. */
  @Nullable TransactionCall joinBlocking(LockedCall call) {
    SuspendedTransactions.requireNoDeadlockWith(call, BlockingSynchronization.suspended());
    return join(call, BlockingSynchronization::locks, locks -> locks.gate().latest());
  }

  /** Returns the call as part of the subscriber's transaction, or null if it is not part of one. */
  @Nullable TransactionCall joinReactive(LockedCall call, ContextView context) {
    TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
    if (transaction == null) {
      return null;
    }
    SuspendedTransactions.requireNoDeadlockWith(
        call, ReactiveSynchronization.suspended(transaction));
    return join(
        call,
        create -> ReactiveSynchronization.locks(transaction, create),
        locks -> context.getOrDefault(TransactionCall.class, null));
  }

  private @Nullable TransactionCall join(
      LockedCall call,
      CurrentTransaction transaction,
      Function<TransactionLocks, @Nullable TransactionCall> enclosingCall) {
    Advice advice = adviceOf(call.method());
    boolean suspends = advice != null && advice.suspendsInsideTheLock();
    TransactionLocks locks = transaction.locks(!suspends);
    if (locks == null) {
      return null;
    }
    if (suspends) {
      locks.requireNoDeadlockWith(call);
      return null;
    }
    var participation =
        new Participation(holdsUntilCommit(call.method(), call.options()), advice != null);
    return new TransactionCall(locks, call, participation, enclosingCall.apply(locks));
  }

  private boolean holdsUntilCommit(LockedMethod method, LockOptions options) {
    return method.settings().holdsUntilCommit(options, holdsUntilCommitByDefault);
  }

  /** Warns if the transaction would not cover the work, or the lock would not cover the commit. */
  void warnIfUnsafe(LockedMethod method) {
    Advice advice = adviceOf(method);
    if (advice == null) {
      return;
    }
    LockOptions declared = method.options(LockSettings.ANY_DEFAULTS, 1);
    if (advice.enclosesTheLock() && !holdsUntilCommit(method, declared)) {
      LOG.warn(
          "{}: the lock may be released before the commit, because the transaction advice has"
              + " order {}. Set the order in @EnableTransactionManagement above {}, or omit it.",
          method,
          advice.order(),
          LockedAdvisor.ORDER);
    }
    if (!method.result().blocks() && hasBlockingManager(advice)) {
      LOG.warn(
          "{}: the method is asynchronous but @Transactional uses a blocking transaction manager,"
              + " so the transaction ends before the work runs and cannot roll it back. Return a"
              + " plain value or void, or use a ReactiveTransactionManager.",
          method);
    }
  }

  private @Nullable Advice adviceOf(LockedMethod method) {
    // Not computeIfAbsent: the lookup may create beans, which may call locked methods.
    Optional<Advice> advice = advices.get(method);
    if (advice == null) {
      advice = Optional.ofNullable(findAdvice(method));
      advices.put(method, advice);
    }
    return advice.orElse(null);
  }

  private @Nullable Advice findAdvice(LockedMethod locked) {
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

    boolean enclosesTheLock() {
      return order <= LockedAdvisor.ORDER;
    }

    boolean suspendsInsideTheLock() {
      int propagation = attribute.getPropagationBehavior();
      return !enclosesTheLock()
          && (propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
              || propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
    }
  }

  private interface CurrentTransaction {

    /** Returns its locks, or null if there is no transaction or if it has none and gets none. */
    @Nullable TransactionLocks locks(boolean create);
  }
}
