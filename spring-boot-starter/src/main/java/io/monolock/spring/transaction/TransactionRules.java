// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.spring.transaction.LockRequest.Declaration;
import io.monolock.spring.transaction.TransactionLock.State;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.transaction.ReactiveTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.BeanFactoryTransactionAttributeSourceAdvisor;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.util.StringUtils;

/** Decides from its annotations how a locked method relates to transactions. */
final class TransactionRules {

  private static final Logger LOG = LoggerFactory.getLogger(TransactionRules.class);

  private static final String R2DBC_MANAGER =
      "org.springframework.r2dbc.connection.R2dbcTransactionManager";

  private final BeanFactory beans;
  private final int lockOrder;

  /** Null unless the application sets the property. */
  private final @Nullable Boolean holdUntilCommit;

  private final Map<Declaration, Optional<Advice>> advices = new ConcurrentHashMap<>();
  private final Map<Declaration, TransactionManager> managers = new ConcurrentHashMap<>();

  TransactionRules(BeanFactory beans, int lockOrder, @Nullable Boolean holdUntilCommit) {
    this.beans = beans;
    this.lockOrder = lockOrder;
    this.holdUntilCommit = holdUntilCommit;
  }

  /** Returns whether the method suspends its caller's transaction once it has the lock. */
  boolean suspends(Declaration method) {
    Advice advice = adviceOf(method);
    return advice != null && advice.order() > lockOrder && advice.suspends();
  }

  Participation participation(LockRequest request, @Nullable TransactionLocks joined) {
    Declaration method = request.declaration();
    LockOptions options = request.options();
    boolean transactional = method != null && adviceOf(method) != null;
    Boolean setting = explicitSetting(options);
    boolean protectsData = transactional || Boolean.TRUE.equals(setting);
    State retention;
    if (joined == null || !mayHoldUntilCommit(options)) {
      retention = null;
    } else if (protectsData || options.shared()) {
      retention = State.UNTIL_COMMIT;
    } else {
      retention = joined.isReadOnly() ? State.UNTIL_CALLS_END : State.LENDABLE;
    }
    boolean writes = method != null && mayStartWritable(method) && !options.shared();
    return new Participation(retention, transactional, setting != null ? !setting : !writes);
  }

  /**
   * Returns the method's manager, if it writes in a joined transaction that its lock should cover.
   */
  @Nullable TransactionManager joinedManager(Declaration method, LockOptions options) {
    Advice advice = adviceOf(method);
    return advice != null
            && !advice.suspends()
            && !isReadOnly(method)
            && mayHoldUntilCommit(options)
        ? managerOf(method).orElse(null)
        : null;
  }

  private boolean mayStartWritable(Declaration method) {
    Advice advice = adviceOf(method);
    return advice != null && advice.mayStart() && !isReadOnly(method);
  }

  private boolean isReadOnly(Declaration method) {
    Advice advice = adviceOf(method);
    return advice != null && advice.attribute().isReadOnly();
  }

  /** A permit limits concurrency and protects no data, so a transaction does not keep it. */
  boolean mayHoldUntilCommit(LockOptions options) {
    return LockMode.of(options) != LockMode.PERMIT
        && !Boolean.FALSE.equals(explicitSetting(options));
  }

  private @Nullable Boolean explicitSetting(LockOptions options) {
    return options.holdUntilCommit().orElse(holdUntilCommit);
  }

  /** Warns if the transaction would not cover the work, or the lock would not cover the commit. */
  void warnIfUnsafe(Declaration method, LockOptions options, boolean blocks) {
    Advice advice = adviceOf(method);
    if (advice != null && advice.order() <= lockOrder && !mayHoldUntilCommit(options)) {
      LOG.warn(
          "{}: the lock may be released before the commit, because the transaction advice has"
              + " order {}. Set the order in @EnableTransactionManagement above {}, or omit it.",
          method.name(),
          advice.order(),
          lockOrder);
    }
    if (!blocks
        && managerOf(method)
            .filter(each -> !(each instanceof ReactiveTransactionManager))
            .isPresent()) {
      LOG.warn(
          "{}: the method is asynchronous but @Transactional uses a blocking transaction manager,"
              + " so the transaction ends when the method returns and cannot roll back later work. Return a"
              + " plain value or void, or use a ReactiveTransactionManager.",
          method.name());
    }
  }

  /** Returns whether the method can start a writable R2DBC transaction inside its lock. */
  boolean mayStartR2dbcTransaction(Declaration method) {
    Advice advice = adviceOf(method);
    return advice != null
        && advice.order() > lockOrder
        && mayStartWritable(method)
        && managerOf(method).filter(TransactionRules::isR2dbc).isPresent();
  }

  private static boolean isR2dbc(TransactionManager manager) {
    return Stream.<Class<?>>iterate(
            AopProxyUtils.ultimateTargetClass(manager), Objects::nonNull, Class::getSuperclass)
        .anyMatch(type -> type.getName().equals(R2DBC_MANAGER));
  }

  private @Nullable Advice adviceOf(Declaration method) {
    // Not computeIfAbsent: the lookup may create beans, which may call locked methods.
    Optional<Advice> advice = advices.get(method);
    if (advice == null) {
      advice = Optional.ofNullable(findAdvice(method));
      advices.put(method, advice);
    }
    return advice.orElse(null);
  }

  private @Nullable Advice findAdvice(Declaration locked) {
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

  Optional<TransactionManager> managerOf(Declaration method) {
    Optional<TransactionManager> manager = Optional.ofNullable(managers.get(method));
    if (manager.isEmpty()) {
      manager = Optional.ofNullable(adviceOf(method)).flatMap(each -> findManager(method, each));
      manager.ifPresent(found -> managers.put(method, found));
    }
    return manager;
  }

  /** Follows the order of Spring's interceptor, for which a qualifier on the class is optional. */
  private Optional<TransactionManager> findManager(Declaration method, Advice advice) {
    String qualifier = advice.attribute().getQualifier();
    if (StringUtils.hasText(qualifier)) {
      return lookUp(() -> qualified(qualifier));
    }
    return Optional.ofNullable(BeanFactoryAnnotationUtils.getQualifierValue(method.beanClass()))
        .filter(StringUtils::hasText)
        .flatMap(ofClass -> lookUp(() -> qualified(ofClass)))
        .or(() -> Optional.ofNullable(advice.defaultManager()))
        .or(() -> lookUp(() -> beans.getBean(TransactionManager.class)));
  }

  private TransactionManager qualified(String qualifier) {
    return BeanFactoryAnnotationUtils.qualifiedBeanOfType(
        beans, TransactionManager.class, qualifier);
  }

  private static Optional<TransactionManager> lookUp(Supplier<TransactionManager> manager) {
    try {
      return Optional.of(manager.get());
    } catch (BeansException e) {
      // Spring reports a missing or ambiguous manager when the method is called.
      return Optional.empty();
    }
  }

  private record Advice(
      int order, TransactionAttribute attribute, @Nullable TransactionManager defaultManager) {

    boolean mayStart() {
      int propagation = attribute.getPropagationBehavior();
      return propagation == TransactionDefinition.PROPAGATION_REQUIRED
          || propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
          || propagation == TransactionDefinition.PROPAGATION_NESTED;
    }

    boolean suspends() {
      int propagation = attribute.getPropagationBehavior();
      return propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
          || propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED;
    }
  }
}
