// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.transaction.Transactions;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Runs the checks that need other beans, once for each method: at startup, or at the first call of
 * a class that is created later, such as a lazy or prototype bean.
 */
final class DeclarationChecks {

  private static final Logger LOG = LoggerFactory.getLogger(DeclarationChecks.class);

  private final ConfigurableListableBeanFactory beans;
  private final LockedMethods methods;
  private final @Nullable Transactions transactions;
  private final FallbackWarnings fallbacks;
  private final Set<LockedMethod> checked = ConcurrentHashMap.newKeySet();
  private final Set<Class<?>> visitedClasses = ConcurrentHashMap.newKeySet();
  private volatile boolean started;

  DeclarationChecks(
      ConfigurableListableBeanFactory beans,
      LockedMethods methods,
      @Nullable Transactions transactions) {
    this.beans = beans;
    this.methods = methods;
    this.transactions = transactions;
    this.fallbacks = new FallbackWarnings(beans);
  }

  void atStartup() {
    methods.forEach(
        method -> {
          visitedClasses.add(method.beanClass());
          check(method);
        });
    for (String name : beans.getSingletonNames()) {
      if (beans.getSingleton(name) instanceof Advised proxy && proxy.getTargetSource().isStatic()) {
        methods
            .alreadyRead(AopProxyUtils.ultimateTargetClass(proxy))
            .forEach(method -> fallbacks.warnAboutAspects(method, proxy));
      }
    }
    started = true;
  }

  void beforeCall(LockedMethod called, MethodInvocation call) {
    if (!started) {
      return;
    }
    tryCheck(called);
    fallbacks.beforeCall(called, call);
    if (!visitedClasses.contains(called.beanClass()) && mayCreateBeans()) {
      visitedClasses.add(called.beanClass());
      methods.forEach(
          method -> {
            if (method.beanClass().equals(called.beanClass())) {
              tryCheck(method);
            }
          });
    }
  }

  /**
   * Checking the other methods can create beans that this call does not need. That would deadlock
   * if a bean in creation is waiting for the call.
   */
  private boolean mayCreateBeans() {
    return Stream.of(beans.getBeanDefinitionNames()).noneMatch(beans::isCurrentlyInCreation);
  }

  /** An invalid method must not break the others of its class. Its own call checks it again. */
  private void tryCheck(LockedMethod method) {
    try {
      check(method);
    } catch (RuntimeException e) {
      checked.remove(method);
      LOG.debug("Cannot check {}", method, e);
    }
  }

  private void check(LockedMethod method) {
    // Every call comes here, and only the lookup is lock-free.
    if (checked.contains(method) || !checked.add(method)) {
      return;
    }
    if (transactions != null) {
      transactions.register(
          method.declaration(),
          method.options(LockSettings.ANY_DEFAULTS, 1),
          method.result().blocks());
    }
    UnsafeDeclarations.warnAbout(method);
    FallbackWarnings.warnAboutTransactions(method);
  }
}
