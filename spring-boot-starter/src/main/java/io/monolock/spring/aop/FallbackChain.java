// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AdvisedSupport;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ReflectiveMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;

/**
 * Runs a fallback through the advice inside the lock: the {@link FallbackGuards} and a transaction,
 * in their usual order. The advice outside the lock has already run.
 *
 * <p>The advice sees a call of the locked method, whose annotations and arguments it expects. Each
 * proxy gets an invocation of its own, as in a regular call.
 */
final class FallbackChain {

  private final LockedMethod locked;
  private final Fallback fallback;
  private final MethodInvocation call;
  private final Throwable error;

  FallbackChain(LockedMethod locked, Fallback fallback, MethodInvocation call, Throwable error) {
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
      return fallback.invoke(locked, call, arguments, error);
    }
    Object inner = target == null ? null : AopProxyUtils.getSingletonTarget(target);
    return new Invocation(
            proxy,
            requireNonNullElse(target, proxy),
            call.getMethod(),
            arguments,
            advisorsOf(proxy),
            admitted -> runAdviceOf(target, inner, admitted.getArguments()))
        .proceed();
  }

  private List<Advisor> advisorsOf(Advised proxy) {
    List<Advisor> chosen = new ArrayList<>(List.of(ExposeInvocationInterceptor.ADVISOR));
    Advisor[] all = proxy.getAdvisors();
    boolean isInsideLock = Stream.of(all).noneMatch(LockedAdvisor.class::isInstance);
    for (Advisor advisor : all) {
      Advice advice = advisor.getAdvice();
      if (advisor instanceof LockedAdvisor) {
        isInsideLock = true;
      } else if (FallbackGuards.isTransaction(advice)) {
        if (fallback.isTransactional()) {
          chosen.add(showingFallback(advisor, proxy));
        } else if (isInsideLock && inheritsTransaction()) {
          chosen.add(advisor);
        }
      } else if (isInsideLock
          && FallbackGuards.isGuard(advice)
          && !FallbackGuards.mayImplement(call.getMethod(), advice, proxy)) {
        chosen.add(advisor);
      }
    }
    return chosen;
  }

  /**
   * A fallback for an outage does the method's work. A plain function cannot use the transaction of
   * a suspend function, which would also take it off the caller's dispatcher.
   */
  private boolean inheritsTransaction() {
    return fallback.handlesOutage()
        && (locked.result() != ResultType.SUSPENDED || fallback.suspends());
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
