// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.SpringProxy;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.SmartApplicationListener;
import org.springframework.util.ClassUtils;

/**
 * Warns about singletons that have {@link Locked} methods but no locking proxy, whatever the cause.
 * It also checks parent and child contexts that lack the auto-configuration.
 */
final class UnproxiedBeans implements BeanPostProcessor, SmartApplicationListener {

  static final String BEAN_NAME = "monolockUnproxiedBeans";

  private static final Logger LOG = LoggerFactory.getLogger(UnproxiedBeans.class);

  /** Recorded at creation, because a later post-processor may hide the proxy in a decorator. */
  private final Set<String> proxied = ConcurrentHashMap.newKeySet();

  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  /** Returns whether an object is a locking proxy, or a proxy that may hide one. */
  static boolean mayLock(Object bean) {
    if (!(bean instanceof Advised proxy)) {
      return bean instanceof SpringProxy;
    }
    Object target = AopProxyUtils.getSingletonTarget(bean);
    return Stream.of(proxy.getAdvisors()).anyMatch(LockedAdvisor.class::isInstance)
        || (target == null ? !proxy.getTargetSource().isStatic() : mayLock(target));
  }

  /** Follows the proxy creator. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE + 1;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (mayLock(bean)) {
      proxied.add(name);
    }
    return bean;
  }

  @Override
  public boolean supportsEventType(Class<? extends ApplicationEvent> type) {
    return type == ContextRefreshedEvent.class || type == ApplicationReadyEvent.class;
  }

  @Override
  public void onApplicationEvent(ApplicationEvent event) {
    ApplicationContext context =
        event instanceof ApplicationReadyEvent ready
            ? ready.getApplicationContext()
            : ((ContextRefreshedEvent) event).getApplicationContext();
    while (context instanceof ConfigurableApplicationContext next && next.isActive()) {
      ConfigurableListableBeanFactory beans = next.getBeanFactory();
      Object responsible = beans.getSingleton(BEAN_NAME);
      if (responsible != null && responsible != this) {
        return;
      }
      for (String name : beans.getSingletonNames()) {
        if (responsible == null || !proxied.contains(name)) {
          check(beans, name);
        }
      }
      context = next.getParent();
    }
  }

  private void check(ConfigurableListableBeanFactory beans, String name) {
    Object bean = beans.getSingleton(name);
    if (bean == null || mayLock(bean)) {
      return;
    }
    Class<?> type = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    for (Method method : LockedMethods.annotationsIn(type).keySet()) {
      String methodName = LockedMethod.nameOf(method, type);
      if (!isMock(bean) && reported.add(methodName)) {
        LOG.warn(
            "{}: calls run without the lock, because bean '{}' has no locking proxy. {}",
            methodName,
            name,
            remedy(beans, name));
      }
    }
  }

  private static String remedy(ConfigurableListableBeanFactory beans, String name) {
    if (!beans.containsSingleton(BEAN_NAME)) {
      return "Enable auto-configuration in its application context.";
    }
    if (!beans.containsBeanDefinition(name)) {
      return "Declare it with @Bean or registerBean instead of registerSingleton.";
    }
    return "If a post-processor depends on the bean, inject it there with @Lazy or ObjectProvider."
        + " If the bean is itself an aspect or a post-processor, move the method to another bean.";
  }

  /** Recognizes a {@code @MockitoBean}, which is a registered singleton of the mocked class. */
  private static boolean isMock(Object bean) {
    try {
      Method details =
          ClassUtils.forName("org.mockito.Mockito", null).getMethod("mockingDetails", Object.class);
      return Boolean.TRUE.equals(
          details.getReturnType().getMethod("isMock").invoke(details.invoke(null, bean)));
    } catch (ReflectiveOperationException | LinkageError withoutMockito) {
      return false;
    }
  }
}
