// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.checks.refusal.Refusal;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.aop.SpringProxy;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;

/**
 * Refuses singletons that have {@link Locked} methods but no locking proxy, whatever the cause. It
 * also checks parent and child contexts that lack the auto-configuration.
 */
final class UnproxiedBeans {

  /** Recorded at creation, because a later post-processor may hide the proxy in a decorator. */
  private final Map<String, Boolean> createdWithProxy = new ConcurrentHashMap<>();

  static boolean isLockingProxy(Object bean) {
    return bean instanceof Advised proxy
        && Stream.of(proxy.getAdvisors()).anyMatch(DeclarationSource.class::isInstance);
  }

  /** Returns whether an object is a locking proxy, or a proxy that may hide one. */
  static boolean mayLock(Object bean) {
    if (!(bean instanceof Advised proxy)) {
      return bean instanceof SpringProxy;
    }
    Object target = AopProxyUtils.getSingletonTarget(bean);
    return isLockingProxy(bean)
        || (target == null ? !proxy.getTargetSource().isStatic() : mayLock(target));
  }

  void onCreated(Object bean, String name) {
    createdWithProxy.merge(name, mayLock(bean), Boolean::logicalOr);
  }

  /** Checks a context and its ancestors, up to the first that has other checks than the owner. */
  @SuppressWarnings("ReferenceEquality")
  List<Refusal> in(ApplicationContext first, Object owner) {
    List<Refusal> refusals = new ArrayList<>();
    for (ApplicationContext each = first;
        each instanceof ConfigurableApplicationContext context && context.isActive();
        each = context.getParent()) {
      ConfigurableListableBeanFactory beans = context.getBeanFactory();
      Object responsible = beans.getSingleton(StartupChecks.BEAN_NAME);
      if (responsible != null && responsible != owner) {
        break;
      }
      Map<String, Boolean> created = responsible == null ? Map.of() : createdWithProxy;
      for (String name : beans.getSingletonNames()) {
        Boolean proxied = created.get(name);
        if (proxied == null ? !TestDoubles.mayBeOverride(beans, name) : !proxied) {
          refusals.addAll(check(beans, name));
        }
      }
    }
    return refusals;
  }

  private static List<Refusal> check(ConfigurableListableBeanFactory beans, String name) {
    Object bean = beans.getSingleton(name);
    if (bean == null || mayLock(bean)) {
      return List.of();
    }
    Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    return LockedAnnotations.annotationsIn(type).keySet().stream()
        .filter(method -> !TestDoubles.isMock(bean))
        .map(
            method ->
                new Refusal(
                    "%s: calls would run without the lock, because bean '%s' has no locking proxy."
                        .formatted(LockedAnnotations.nameOf(method, type), name),
                    fix(beans, name)))
        .toList();
  }

  private static String fix(ConfigurableListableBeanFactory beans, String name) {
    if (!beans.containsSingleton(StartupChecks.BEAN_NAME)) {
      return "Enable auto-configuration in the application context of the bean.";
    }
    if (!beans.containsBeanDefinition(name)) {
      return "Declare the bean with @Bean or registerBean instead of registerSingleton.";
    }
    return "If a post-processor depends on the bean, inject it there with @Lazy or ObjectProvider."
        + " If the bean is itself an aspect or a post-processor, move the method to another bean.";
  }
}
