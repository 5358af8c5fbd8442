// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.IntroductionInterceptor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.aspectj.AbstractAspectJAdvice;
import org.springframework.aop.aspectj.AspectJExpressionPointcut;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.target.EmptyTargetSource;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;

/**
 * Decides which advice a fallback gets, so that it admits and shows no more than its method.
 * Libraries are recognized by name, because they are optional and their types vary by version.
 */
final class FallbackGuards {

  private static final String SECURITY = "org.springframework.security.";
  private static final String TRANSACTION = "org.springframework.transaction.";

  /** Their caches, retries and meters would take the fallback's result for the method's. */
  private static final List<String> LIBRARIES =
      List.of(
          "org.springframework.", "io.github.resilience4j.", "io.micrometer.", "io.opentelemetry.");

  private FallbackGuards() {}

  /** Returns whether this is validation, method security or the application's own advice. */
  static boolean isGuard(Advice advice) {
    return isCheck(advice)
        || !(advice instanceof IntroductionInterceptor
            || advice instanceof RetryPlacement.ConditionalRetry
            || advice instanceof ResponseCheck
            || LIBRARIES.stream().anyMatch(library -> isFrom(library, advice)));
  }

  /** Pointcuts have no common accessor, but print the annotations that they look for. */
  static boolean selects(Pointcut pointcut, List<Class<?>> annotations) {
    // Only AspectJ's own form resolves named pointcuts. It is read by name, as AspectJ is optional.
    Object shown =
        pointcut instanceof AspectJExpressionPointcut
            ? new BeanWrapperImpl(pointcut)
                .getPropertyValue("pointcutExpression.underlyingPointcut")
            : pointcut;
    Set<String> words = Set.copyOf(List.of(String.valueOf(shown).split("[^\\w.$]")));
    return annotations.stream().map(Class::getName).anyMatch(words::contains);
  }

  static boolean isTransaction(Advice advice) {
    return isFrom(TRANSACTION, advice);
  }

  /**
   * Returns whether the advice could run the method itself, and so without the lock. If a proxy has
   * no target for a method, as for a remote client, one of its interceptors implements it.
   */
  static boolean mayImplement(Method method, Advice advice, Advised proxy) {
    Class<?> target =
        proxy.getTargetSource() instanceof EmptyTargetSource ? null : proxy.getTargetClass();
    return (target == null || !method.getDeclaringClass().isAssignableFrom(target))
        && advice instanceof MethodInterceptor
        && !(advice instanceof AbstractAspectJAdvice || isCheck(advice));
  }

  private static boolean isCheck(Advice advice) {
    return advice instanceof MethodValidationInterceptor || isFrom(SECURITY, advice);
  }

  /** A subclass of a library's advice counts too, but not one of a base class for advisors. */
  private static boolean isFrom(String library, Advice advice) {
    Stream<Class<?>> authors =
        advice instanceof AbstractAspectJAdvice ofAspect
            ? Stream.of(ofAspect.getAspectJAdviceMethod().getDeclaringClass())
            : Stream.<Class<?>>iterate(
                    AopUtils.getTargetClass(advice), Objects::nonNull, Class::getSuperclass)
                .filter(Advice.class::isAssignableFrom);
    return authors.anyMatch(type -> type.getName().startsWith(library));
  }
}
