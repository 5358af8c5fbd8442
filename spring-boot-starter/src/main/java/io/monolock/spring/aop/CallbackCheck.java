// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;

/**
 * Finds {@link Locked} on methods that the container calls on the bean itself and not on its proxy.
 * It runs before the bean is initialized, and after the post-processors that record annotated
 * callbacks in the bean definition.
 */
final class CallbackCheck implements MergedBeanDefinitionPostProcessor, AopInfrastructureBean {

  private static final Logger LOG = LoggerFactory.getLogger(CallbackCheck.class);

  private static final String PROBLEM =
      ": Spring calls this initialization or destruction callback without the proxy, so it would"
          + " run without the lock. Call a @Locked method of another bean from the callback, or use"
          + " BlockingLocker. If Spring should not call it at shutdown, set"
          + " @Bean(destroyMethod = \"\").";

  @Override
  public void postProcessMergedBeanDefinition(RootBeanDefinition bean, Class<?> type, String name) {
    Set<String> callbacks = initMethods(bean, type);
    if (!bean.isPrototype()) {
      callbacks.addAll(destroyMethods(bean, type));
    }
    for (String callback : callbacks) {
      // A package-private method is recorded with the name of its class.
      String methodName = callback.substring(callback.lastIndexOf('.') + 1);
      Method method = BeanUtils.findMethod(type, methodName);
      if (method != null && LockedMethods.annotationOf(method) != null) {
        report(method, ClassUtils.getUserClass(type));
      }
    }
  }

  private static void report(Method method, Class<?> type) {
    String message = LockedMethod.nameOf(method, type) + PROBLEM;
    Class<?> result = method.getReturnType();
    if (Publisher.class.isAssignableFrom(result)
        || CompletionStage.class.isAssignableFrom(result)) {
      LOG.warn("{}", message); // Other beans may rely on calling it through the proxy.
    } else {
      throw new IllegalStateException(message);
    }
  }

  private static Set<String> initMethods(RootBeanDefinition bean, Class<?> type) {
    Set<String> names = union(bean.getExternallyManagedInitMethods(), bean.getInitMethodNames());
    if (InitializingBean.class.isAssignableFrom(type)) {
      names.add("afterPropertiesSet");
    }
    return names;
  }

  private static Set<String> destroyMethods(RootBeanDefinition bean, Class<?> type) {
    String[] declared = bean.getDestroyMethodNames();
    Set<String> names = union(bean.getExternallyManagedDestroyMethods(), declared);
    boolean inferred = names.remove(AbstractBeanDefinition.INFER_METHOD);
    if (DisposableBean.class.isAssignableFrom(type)) {
      names.add("destroy");
    } else if (inferred || (declared == null && AutoCloseable.class.isAssignableFrom(type))) {
      Stream.of("close", "shutdown")
          .filter(name -> ClassUtils.hasMethod(type, name))
          .findFirst()
          .ifPresent(names::add);
    }
    return names;
  }

  private static Set<String> union(Collection<String> annotated, String @Nullable [] declared) {
    Set<String> names = new HashSet<>(annotated);
    if (declared != null) {
      names.addAll(List.of(declared));
    }
    return names;
  }
}
