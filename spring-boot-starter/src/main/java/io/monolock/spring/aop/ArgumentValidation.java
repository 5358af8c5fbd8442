// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;
import reactor.core.Exceptions;

/** Validates the arguments of a call whose method does not run. Validation is inside the lock. */
final class ArgumentValidation {

  /** Stops the interceptor once it has accepted the arguments, before it validates a result. */
  private static final class Valid extends RuntimeException {
    private static final long serialVersionUID = 1L;

    Valid() {
      super(null, null, false, false);
    }
  }

  private ArgumentValidation() {}

  /** Returns advice that validates the arguments of a call, but not its result. */
  static MethodInterceptor withoutResult(MethodValidationInterceptor validation) {
    return call -> {
      check(validation, call);
      return call.proceed();
    };
  }

  /** Throws the violation of the call's arguments, if there is one. */
  private static void check(MethodValidationInterceptor validation, MethodInvocation call)
      throws Throwable {
    try {
      validation.invoke(
          new RedirectedInvocation(
              call,
              accepted -> {
                throw new Valid();
              }));
    } catch (Valid expected) {
      // There is no violation.
    }
  }

  /** Returns the violation of the call's arguments, which a key error would otherwise hide. */
  static RuntimeException violationOr(RuntimeException keyError, MethodInvocation call) {
    if (RedirectedInvocation.proxyOf(call) instanceof Advised proxy) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (advisor.getAdvice() instanceof MethodValidationInterceptor validation) {
          try {
            check(validation, call);
          } catch (Throwable e) {
            return Exceptions.propagate(e);
          }
        }
      }
    }
    return keyError;
  }
}
