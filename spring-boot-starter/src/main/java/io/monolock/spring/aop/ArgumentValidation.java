// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;
import reactor.core.Exceptions;

/**
 * Lets method validation reject the arguments of a call that has no valid key. Validation runs
 * inside the lock, so the key error would otherwise hide the constraint violation.
 */
final class ArgumentValidation {

  private ArgumentValidation() {}

  /**
   * Returns the violation of the call's arguments, or else the key error. Never calls the method.
   */
  static RuntimeException violationOr(RuntimeException keyError, MethodInvocation invocation) {
    MethodInvocation call =
        invocation instanceof RedirectedInvocation view ? view.original() : invocation;
    if (call instanceof ProxyMethodInvocation ofProxy
        && ofProxy.getProxy() instanceof Advised proxy) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (advisor.getAdvice() instanceof MethodValidationInterceptor validation) {
          try {
            validation.invoke(
                new RedirectedInvocation(
                    call,
                    valid -> {
                      throw keyError;
                    }));
          } catch (Throwable e) {
            return Exceptions.propagate(e);
          }
        }
      }
    }
    return keyError;
  }
}
