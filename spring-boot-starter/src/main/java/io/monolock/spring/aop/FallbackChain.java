// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AdvisedSupport;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ReflectiveMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.ExpressionPointcut;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;

/**
 * Runs a fallback through the advice inside the lock: the {@link FallbackGuards} and a transaction,
 * in their usual order. The advice outside the lock has already run.
 *
 * <p>The advice sees a call of the locked method, whose annotations and arguments it expects. Each
 * proxy gets an invocation of its own, as in a regular call. The guards that the fallback's own
 * annotations select come last, and see a call of the fallback.
 */
final class FallbackChain {

  private final LockedMethod locked;
  private final Fallback fallback;
  private final MethodInvocation call;
  private final Throwable error;
  private final boolean callerHasTransaction;

  FallbackChain(
      LockedMethod locked,
      Fallback fallback,
      MethodInvocation call,
      Throwable error,
      boolean callerHasTransaction) {
    this.callerHasTransaction = callerHasTransaction;
    this.locked = locked;
    this.fallback = fallback;
    this.call = call;
    this.error = error;
  }

  @Nullable Object run() throws Throwable {
    // Advice may change the array, which all subscriptions to a result share.
    return runAdviceOf(
        RedirectedInvocation.proxyOf(call), call.getThis(), call.getArguments().clone());
  }

  private @Nullable Object runAdviceOf(
      @Nullable Object bean, @Nullable Object target, @Nullable Object[] arguments)
      throws Throwable {
    if (!(bean instanceof Advised proxy)) {
      fallback.log(locked, error);
      Object result =
          runOwnGuardsOf(
              RedirectedInvocation.proxyOf(call),
              call.getThis(),
              fallback.argumentsFor(arguments, error));
      return fallback.resultFor(locked, call.getMethod(), result);
    }
    return new Invocation(
            proxy,
            requireNonNullElse(target, proxy),
            call.getMethod(),
            arguments,
            advisorsOf(proxy),
            admitted -> runAdviceOf(target, targetOf(target), admitted.getArguments()))
        .proceed();
  }

  private @Nullable Object runOwnGuardsOf(
      @Nullable Object bean, @Nullable Object target, @Nullable Object[] arguments)
      throws Throwable {
    if (fallback.annotations().own().isEmpty() || !(bean instanceof Advised proxy)) {
      return fallback.invoke(call.getThis(), arguments);
    }
    Object receiver = requireNonNullElse(target, proxy);
    Stream<Advisor> guards =
        Stream.of(proxy.getAdvisors())
            .filter(advisor -> guards(advisor, fallback.method(), proxy))
            .filter(advisor -> isSelectedByFallback(advisor, receiver.getClass()));
    return new Invocation(
            proxy,
            receiver,
            fallback.method(),
            arguments,
            Stream.concat(Stream.of(ExposeInvocationInterceptor.ADVISOR), guards).toList(),
            admitted -> runOwnGuardsOf(target, targetOf(target), admitted.getArguments()))
        .proceed();
  }

  /**
   * A guard of the method runs again only for another annotation. A pointcut in code may not print
   * its annotation.
   */
  private boolean isSelectedByFallback(Advisor advisor, Class<?> type) {
    if (!(advisor instanceof PointcutAdvisor selective)) {
      return false;
    }
    Pointcut pointcut = selective.getPointcut();
    return pointcut.getMethodMatcher().matches(call.getMethod(), type)
        ? FallbackGuards.selects(pointcut, fallback.annotations().distinct())
        : !(pointcut instanceof ExpressionPointcut)
            || FallbackGuards.selects(pointcut, fallback.annotations().own());
  }

  private static @Nullable Object targetOf(@Nullable Object bean) {
    return bean == null ? null : AopProxyUtils.getSingletonTarget(bean);
  }

  private static boolean guards(Advisor advisor, Method method, Advised proxy) {
    return !(advisor instanceof LockedAdvisor)
        && FallbackGuards.isGuard(advisor.getAdvice())
        && !FallbackGuards.mayImplement(method, advisor.getAdvice(), proxy);
  }

  private List<Advisor> advisorsOf(Advised proxy) {
    List<Advisor> chosen = new ArrayList<>(List.of(ExposeInvocationInterceptor.ADVISOR));
    Advisor[] all = proxy.getAdvisors();
    boolean isInsideLock = Stream.of(all).noneMatch(LockedAdvisor.class::isInstance);
    for (Advisor advisor : all) {
      if (advisor instanceof LockedAdvisor) {
        isInsideLock = true;
      } else if (FallbackGuards.isTransaction(advisor.getAdvice())) {
        if (fallback.annotations().isTransactional()
            || (isInsideLock && usesTransactionOfClass())) {
          chosen.add(showingFallback(advisor, proxy));
        } else if (isInsideLock && fallback.handlesOutage() && canUseTransactionOfMethod()) {
          chosen.add(advisor); // It does the method's work.
        }
      } else if (isInsideLock && guards(advisor, call.getMethod(), proxy)) {
        chosen.add(advisor);
      }
    }
    return chosen;
  }

  /**
   * A caller's transaction covers the fallback already, and would have to roll back if the fallback
   * only threw another exception for a busy lock.
   */
  private boolean usesTransactionOfClass() {
    return fallback.annotations().classWrites()
        && !fallback.handlesOutage()
        && !callerHasTransaction
        && canUseTransactionOfMethod();
  }

  /**
   * A plain function cannot use the transaction of a suspend function, which would also take it off
   * the caller's dispatcher.
   */
  private boolean canUseTransactionOfMethod() {
    return locked.result() != ResultType.SUSPENDED || fallback.suspends();
  }

  /** Lets an advisor see the fallback instead of the method, so that it reads its annotations. */
  private Advisor showingFallback(Advisor advisor, Advised proxy) {
    MethodInterceptor view =
        rest ->
            new Invocation(
                    proxy,
                    requireNonNull(rest.getThis()),
                    fallback.method(),
                    rest.getArguments(),
                    List.of(advisor),
                    started -> rest.proceed())
                .proceed();
    return new DefaultPointcutAdvisor(view);
  }

  /** Extends Spring's own class, which aspects need to bind and replace arguments. */
  private static final class Invocation extends ReflectiveMethodInvocation {

    private final MethodInterceptor end;

    Invocation(
        Advised proxy,
        Object target,
        Method method,
        @Nullable Object[] arguments,
        List<Advisor> advisors,
        MethodInterceptor end) {
      super(
          proxy,
          target,
          method,
          arguments,
          target.getClass(),
          interceptors(advisors, proxy, method, target.getClass()));
      this.end = end;
    }

    private static List<Object> interceptors(
        List<Advisor> advisors, Advised proxy, Method method, Class<?> type) {
      AdvisedSupport chain = new AdvisedSupport();
      // The class filter of a bean() pointcut matches only while its proxy is created.
      chain.setPreFiltered(proxy.isPreFiltered());
      chain.addAdvisors(advisors);
      return chain.getInterceptorsAndDynamicInterceptionAdvice(method, type).stream()
          .map(
              each ->
                  each instanceof MethodValidationInterceptor validation
                      ? ArgumentValidation.withoutResult(validation)
                      : each)
          .toList();
    }

    @Override
    protected @Nullable Object invokeJoinpoint() throws Throwable {
      return end.invoke(this);
    }
  }
}
