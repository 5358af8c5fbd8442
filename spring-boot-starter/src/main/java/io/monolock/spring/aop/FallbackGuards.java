// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;

/**
 * Applies the argument validation and the method security inside the lock to a fallback, so that it
 * admits no call that the method would refuse. The advice outside the lock has already run.
 */
final class FallbackGuards {

  /** Recognized by name, because Spring Security is optional and its types vary by version. */
  private static final String SECURITY = "org.springframework.security.";

  private FallbackGuards() {}

  /** Runs the guards of the called method, in their usual order, and then the fallback. */
  static @Nullable Object run(MethodInvocation call, MethodInterceptor fallback) throws Throwable {
    List<Advisor> guards =
        InnerAdvice.of(
            InnerAdvice.proxyOf(call),
            call.getMethod(),
            advice -> advice instanceof MethodInterceptor && isGuard(advice));
    MethodInterceptor chain = fallback;
    for (int i = guards.size() - 1; i >= 0; i--) {
      chain = guarded((MethodInterceptor) guards.get(i).getAdvice(), chain);
    }
    return chain.invoke(call);
  }

  private static MethodInterceptor guarded(MethodInterceptor guard, MethodInterceptor rest) {
    if (guard instanceof MethodValidationInterceptor validation) {
      return call -> {
        ArgumentValidation.check(validation, call);
        return rest.invoke(call);
      };
    }
    return call -> guard.invoke(new RedirectedInvocation(call, rest));
  }

  static boolean isGuard(Advice advice) {
    return advice instanceof MethodValidationInterceptor || isSecurity(advice);
  }

  private static boolean isSecurity(Advice advice) {
    return Stream.<Class<?>>iterate(advice.getClass(), Objects::nonNull, Class::getSuperclass)
        .anyMatch(type -> type.getName().startsWith(SECURITY));
  }
}
