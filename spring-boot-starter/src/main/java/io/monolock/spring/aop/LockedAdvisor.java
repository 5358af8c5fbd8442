// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.ReactiveLocker;
import io.monolock.spring.SkipObserver;
import io.monolock.spring.checks.DeclarationSource;
import io.monolock.spring.checks.LockedClass;
import io.monolock.spring.jobs.JobSource;
import io.monolock.spring.transaction.Transactions;
import java.lang.reflect.Method;
import java.util.Optional;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ClassFilter;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.support.StaticMethodMatcherPointcut;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;

/** Selects the methods to lock, and orders the lock relative to other advice. */
final class LockedAdvisor
    implements PointcutAdvisor, DeclarationSource, JobSource, SmartInitializingSingleton {

  /** Outside the transaction advice, which has the lowest precedence by default. */
  static final int ORDER = LOWEST_PRECEDENCE - 1_000;

  private final LockedMethods methods;
  private final ObjectProvider<SkipObserver> skipObservers;
  private final TransactionRegistration registration;
  private final LockedInterceptor interceptor;
  private final Pointcut pointcut;

  LockedAdvisor(
      LockedMethods methods,
      ObjectProvider<SkipObserver> skipObservers,
      @Nullable Transactions transactions) {
    this.methods = methods;
    this.skipObservers = skipObservers;
    this.registration = new TransactionRegistration(transactions);
    this.interceptor = new LockedInterceptor(methods, registration, skipObservers, transactions);
    this.pointcut = new LockedPointcut(methods);
  }

  @Override
  public Pointcut getPointcut() {
    return pointcut;
  }

  @Override
  public Advice getAdvice() {
    return interceptor;
  }

  @Override
  public int getOrder() {
    return ORDER;
  }

  @Override
  public Optional<JobLock> lockOf(Method method, Class<?> type, @Nullable Object target) {
    return Optional.ofNullable(methods.of(method, type))
        .map(locked -> new LockOfJob(methods, locked, target, skipObservers));
  }

  @Override
  public LockedClass describe(Class<?> type) {
    return methods.describe(type);
  }

  /** Returns whether outer advice receives a future before the method has run. */
  boolean returnsFutureEarly(MethodInvocation invocation) {
    LockedMethod method = methods.of(invocation);
    return method != null && method.result() == ResultType.FUTURE;
  }

  /** Returns whether an invocation leaves its keys locked after it has ended. */
  boolean hasMinimumHold(MethodInvocation invocation) {
    LockedMethod method = methods.of(invocation);
    return method != null
        && !method.options(methods.lockerOf(method).defaults(), 1).holdAtLeast().isZero();
  }

  /** Reports configuration problems at startup instead of at the first call. */
  @Override
  public void afterSingletonsInstantiated() {
    methods.forEach(
        locked -> {
          ReactiveLocker unused = methods.lockerOf(locked);
          if (locked.mayBeSkipped()) {
            skipObservers.forEach(observer -> observer.maySkip(locked.method()));
          }
        });
    registration.atStartup(methods);
  }

  private static final class LockedPointcut extends StaticMethodMatcherPointcut {

    private final LockedMethods methods;

    LockedPointcut(LockedMethods methods) {
      this.methods = methods;
      setClassFilter(new HasLockedMethods(methods));
    }

    @Override
    public boolean matches(Method method, Class<?> targetClass) {
      return methods.of(method, targetClass) != null;
    }
  }

  private record HasLockedMethods(LockedMethods methods) implements ClassFilter {
    @Override
    public boolean matches(Class<?> type) {
      return methods.areIn(type);
    }
  }
}
