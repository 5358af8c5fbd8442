// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.checks.refusal.Refusal;
import java.lang.reflect.Method;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.aop.aspectj.autoproxy.AspectJAwareAdvisorAutoProxyCreator;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.Ordered;

/**
 * Refuses Resilience4j's time limiter inside the lock, where its timeout would release the lock.
 */
final class TimeLimiters {

  private static final String ANNOTATION =
      "io.github.resilience4j.timelimiter.annotation.TimeLimiter";
  private static final String ASPECT =
      "io.github.resilience4j.spring6.timelimiter.configure.TimeLimiterAspect";

  private TimeLimiters() {}

  static Optional<Refusal> check(
      LockedDeclaration method, ConfigurableListableBeanFactory beans, int lockOrder) {
    if (method.result() == LockedDeclaration.Result.PLAIN || !isLimited(method.method())) {
      return Optional.empty();
    }
    return ByName.beans(beans, ASPECT).stream()
        .filter(name -> appliesAspects(beans))
        .map(name -> beans.getBean(name, Ordered.class).getOrder())
        .filter(order -> order >= lockOrder) // Among equals, advisor beans precede aspects.
        .findFirst()
        .map(
            order ->
                new Refusal(
                    method.name()
                        + ": a timeout of @TimeLimiter would release the lock while the work may"
                        + " still be running, because its aspect has order "
                        + order
                        + " and runs inside the lock.",
                    "Set resilience4j.timelimiter.time-limiter-aspect-order=1002. To keep retries"
                        + " and circuit breakers outside the time limit, also set"
                        + " resilience4j.retry.retry-aspect-order=1000 and"
                        + " resilience4j.circuitbreaker.circuit-breaker-aspect-order=1001."));
  }

  /** Follows the aspect's pointcut, which sees no meta-annotation and no overridden method. */
  private static boolean isLimited(Method method) {
    return Stream.of(method.getAnnotations(), method.getDeclaringClass().getAnnotations())
        .flatMap(Stream::of)
        .anyMatch(annotation -> annotation.annotationType().getName().equals(ANNOTATION));
  }

  private static boolean appliesAspects(ConfigurableListableBeanFactory beans) {
    return beans.isTypeMatch(
        AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME, AspectJAwareAdvisorAutoProxyCreator.class);
  }
}
