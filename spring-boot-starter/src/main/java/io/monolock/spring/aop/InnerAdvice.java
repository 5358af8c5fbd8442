// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;

/** Finds the advice that runs between the lock and a method, and that a fallback would skip. */
final class InnerAdvice {

  private InnerAdvice() {}

  /** Returns the proxy that has received a call, or null if it is unknown. */
  static @Nullable Object proxyOf(MethodInvocation call) {
    if (call instanceof RedirectedInvocation view) {
      return proxyOf(view.original());
    }
    return call instanceof ProxyMethodInvocation ofProxy ? ofProxy.getProxy() : null;
  }

  /** Returns the advisors of a method, outermost first, including those of inner proxies. */
  static List<Advisor> of(@Nullable Object proxy, Method method) {
    return of(proxy, method, advice -> true);
  }

  /** Returns only the advisors with the wanted advice, and matches no other advisor's pointcut. */
  static List<Advisor> of(@Nullable Object proxy, Method method, Predicate<Advice> wanted) {
    List<Advisor> inner = new ArrayList<>();
    boolean isLocked = false;
    for (Object each = proxy;
        each instanceof Advised advised;
        each = AopProxyUtils.getSingletonTarget(each)) {
      for (Advisor advisor : advised.getAdvisors()) {
        if (advisor instanceof LockedAdvisor) {
          inner.clear(); // Of several proxies with this advisor, the innermost takes the lock.
          isLocked = true;
        } else if (isLocked
            && wanted.test(advisor.getAdvice())
            && applies(advisor, method, advised)) {
          inner.add(advisor);
        }
      }
    }
    return inner;
  }

  /** The class filter of a {@code bean()} pointcut matches only while its proxy is created. */
  private static boolean applies(Advisor advisor, Method method, Advised proxy) {
    Class<?> type = AopUtils.getTargetClass(proxy);
    return !(advisor instanceof PointcutAdvisor some)
        || ((proxy.isPreFiltered() || some.getPointcut().getClassFilter().matches(type))
            && some.getPointcut().getMethodMatcher().matches(method, type));
  }
}
