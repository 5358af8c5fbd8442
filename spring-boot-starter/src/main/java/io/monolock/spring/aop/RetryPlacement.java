// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockException;
import java.lang.reflect.AnnotatedElement;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;

/**
 * Runs Spring's {@code @Retryable} inside the lock for methods with {@code holdAtLeast} or a
 * future.
 *
 * <p>Spring puts that advice outermost, whatever its order, so a retry would find the key that the
 * failed attempt left locked, and would not see what a method throws before it returns its future.
 * The lock cannot move outward instead, as it would precede security advice. Being unordered, this
 * post-processor runs after the one that adds the retry advice.
 */
final class RetryPlacement implements BeanPostProcessor, AopInfrastructureBean {

  // By name, because Spring Framework 6 has neither.
  private static final String PACKAGE = "org.springframework.resilience.";
  private static final String RETRYABLE = PACKAGE + "annotation.Retryable";
  private static final String INTERCEPTOR = PACKAGE + "retry.AbstractRetryInterceptor";

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof Advised proxy && !proxy.isFrozen() && isLocking(proxy)) {
      Advisor[] advisors = proxy.getAdvisors();
      int retry = -1;
      for (int i = 0; i < advisors.length; i++) {
        if (isRetry(advisors[i])) {
          retry = i;
        } else if (retry >= 0 && advisors[i] instanceof LockedAdvisor lock) {
          PointcutAdvisor original = (PointcutAdvisor) advisors[retry];
          Predicate<MethodInvocation> inside =
              call ->
                  (lock.returnsFutureEarly(call) || lock.hasMinimumHold(call))
                      && !retriesLockErrors(call);
          proxy.addAdvisor(i + 1, onlyIf(inside, original));
          proxy.replaceAdvisor(original, onlyIf(inside.negate(), original));
          break;
        }
      }
    }
    return bean;
  }

  /** Checked first, because asking an advisor for its advice can create a lazy bean. */
  private static boolean isLocking(Advised proxy) {
    return Stream.of(proxy.getAdvisors()).anyMatch(LockedAdvisor.class::isInstance);
  }

  private static boolean isRetry(Advisor advisor) {
    return advisor instanceof PointcutAdvisor
        && Stream.<Class<?>>iterate(
                advisor.getAdvice().getClass(), Objects::nonNull, Class::getSuperclass)
            .anyMatch(type -> type.getName().equals(INTERCEPTOR));
  }

  /** A retry that names a lock error is meant to repeat the acquisition. */
  private static boolean retriesLockErrors(MethodInvocation call) {
    Class<?> type =
        call.getThis() != null
            ? AopUtils.getTargetClass(call.getThis())
            : call.getMethod().getDeclaringClass();
    return Stream.<AnnotatedElement>of(AopUtils.getMostSpecificMethod(call.getMethod(), type), type)
        .map(
            element ->
                MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).get(RETRYABLE))
        .filter(MergedAnnotation::isPresent)
        .limit(1)
        .flatMap(retryable -> Stream.of(retryable.getClassArray("includes")))
        .anyMatch(LockException.class::isAssignableFrom);
  }

  private static Advisor onlyIf(Predicate<MethodInvocation> condition, PointcutAdvisor advisor) {
    MethodInterceptor retry = (MethodInterceptor) advisor.getAdvice();
    return new DefaultPointcutAdvisor(
        advisor.getPointcut(), new ConditionalRetry(condition, retry));
  }

  record ConditionalRetry(Predicate<MethodInvocation> condition, MethodInterceptor retry)
      implements MethodInterceptor {
    @Override
    public @Nullable Object invoke(MethodInvocation call) throws Throwable {
      return condition.test(call) ? retry.invoke(call) : call.proceed();
    }
  }
}
