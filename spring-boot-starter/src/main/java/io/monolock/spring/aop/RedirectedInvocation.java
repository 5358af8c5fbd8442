// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.lang.reflect.AccessibleObject;
import java.lang.reflect.Method;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ProxyMethodInvocation;

/** A view of an invocation that proceeds to the given interceptor instead of its next advice. */
record RedirectedInvocation(MethodInvocation original, MethodInterceptor next)
    implements MethodInvocation {

  /** Replaces the remaining advice and the method, but keeps any redirection around them. */
  static MethodInvocation endingIn(MethodInterceptor end, MethodInvocation call) {
    return call instanceof RedirectedInvocation view
        ? new RedirectedInvocation(endingIn(end, view.original), view.next)
        : new RedirectedInvocation(call, end);
  }

  /** Returns the proxy that has received a call, or null if it is unknown. */
  static @Nullable Object proxyOf(MethodInvocation call) {
    if (call instanceof RedirectedInvocation view) {
      return proxyOf(view.original);
    }
    return call instanceof ProxyMethodInvocation ofProxy ? ofProxy.getProxy() : null;
  }

  @Override
  public @Nullable Object proceed() throws Throwable {
    return next.invoke(original);
  }

  @Override
  public Method getMethod() {
    return original.getMethod();
  }

  @Override
  public @Nullable Object[] getArguments() {
    return original.getArguments();
  }

  @Override
  public @Nullable Object getThis() {
    return original.getThis();
  }

  @Override
  public AccessibleObject getStaticPart() {
    return original.getStaticPart();
  }
}
