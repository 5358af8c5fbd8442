// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.LockedAnnotations;
import io.monolock.spring.checks.refusal.Refusal;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;

/**
 * Refuses {@link Locked} on methods that the container calls on the bean itself and not on its
 * proxy. It runs before the bean is initialized, and after the post-processors that record
 * annotated callbacks in the bean definition.
 */
final class CallbackCheck implements MergedBeanDefinitionPostProcessor, AopInfrastructureBean {

  /** Fails at once, because the callback would run before the other checks. */
  @Override
  public void postProcessMergedBeanDefinition(RootBeanDefinition bean, Class<?> type, String name) {
    StartupRefusedException.throwIfAny(check(bean, ClassUtils.getUserClass(type)));
  }

  static List<Refusal> check(RootBeanDefinition bean, Class<?> type) {
    Set<Method> locked = LockedAnnotations.annotationsIn(type).keySet();
    if (locked.isEmpty()) {
      return List.of();
    }
    Set<String> callbacks = initMethods(bean, type);
    if (!bean.isPrototype()) {
      callbacks.addAll(destroyMethods(bean, type));
    }
    // The definition of a bean that has yet to be created does not list annotated callbacks.
    String annotation =
        "jakarta\\.annotation\\.(PostConstruct" + (bean.isPrototype() ? ")" : "|PreDestroy)");
    Stream<Method> annotated =
        locked.stream()
            .filter(
                method ->
                    Stream.of(method.getAnnotations())
                        .anyMatch(one -> one.annotationType().getName().matches(annotation)));
    Stream<Method> named =
        callbacks.stream()
            // A package-private method is recorded with the name of its class.
            .map(callback -> callback.substring(callback.lastIndexOf('.') + 1))
            .flatMap(name -> Stream.ofNullable(BeanUtils.findMethod(type, name)))
            .filter(method -> LockedAnnotations.annotationOf(method) != null);
    return Stream.concat(annotated, named)
        .map(
            method ->
                new Refusal(
                    LockedAnnotations.nameOf(method, type)
                        + ": Spring calls this initialization or destruction callback without the"
                        + " proxy, so it would run without the lock.",
                    "Call a @Locked method of another bean from the callback, or use BlockingLocker."
                        + " If Spring should not call it at shutdown, set @Bean(destroyMethod = \"\")."))
        .toList();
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
