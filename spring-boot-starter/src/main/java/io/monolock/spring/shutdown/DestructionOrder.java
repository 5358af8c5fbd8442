// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.shutdown;

import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.Phased;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.util.ClassUtils;

/**
 * Tells Spring about the dependencies on lockers that injection does not reveal. Spring destroys a
 * bean after its dependents, and otherwise in the reverse order of creation.
 */
public final class DestructionOrder {

  private static final String CONNECTION_FACTORY =
      "org.springframework.data.redis.connection.RedisConnectionFactory";

  private final ConfigurableListableBeanFactory beans;
  private final Class<? extends Annotation> lockAnnotation;
  private final List<Class<?>> providedTypes;

  /**
   * @param lockAnnotation marks the methods that lock
   * @param providedTypes what lockers obtain through an {@code ObjectProvider}, which registers no
   *     dependency
   */
  public DestructionOrder(
      ConfigurableListableBeanFactory beans,
      Class<? extends Annotation> lockAnnotation,
      List<Class<?>> providedTypes) {
    this.beans = beans;
    this.lockAnnotation = lockAnnotation;
    this.providedTypes = providedTypes;
  }

  /**
   * Makes Spring destroy a bean before the lockers and stores, but after every bean that may lock.
   */
  void placeBetweenLockersAndTheirUsers(String name) {
    List<String> lockersAndStores = namesOf(ReactiveLocker.class, LockStore.class);
    Set<String> needed = withDependencies(lockersAndStores);
    providedTypes.forEach(type -> needed.addAll(withDependencies(namesOf(type))));
    needed.addAll(withDependencies(connectionFactories()));
    Set<String> injected = new HashSet<>();
    lockersAndStores.forEach(each -> injected.addAll(List.of(beans.getDependentBeans(each))));

    String[] oldestFirst = beans.getSingletonNames();
    for (int i = oldestFirst.length - 1; i >= 0; i--) {
      String other = oldestFirst[i];
      if (!needed.contains(other) && (injected.contains(other) || mayLock(other))) {
        beans.registerDependentBean(name, other);
      }
    }
    lockersAndStores.forEach(each -> beans.registerDependentBean(each, name));
  }

  /**
   * Returns a phase that stops before any connection factory that a locker or store was created
   * from.
   */
  OptionalInt phaseBeforeStoresLoseTheirConnection() {
    Set<String> needed = withDependencies(namesOf(ReactiveLocker.class, LockStore.class));
    return connectionFactories().stream()
        .filter(needed::contains)
        .map(beans::getSingleton)
        .flatMap(factory -> factory instanceof Phased phased ? Stream.of(phased) : Stream.empty())
        .mapToInt(factory -> Math.min(factory.getPhase(), Integer.MAX_VALUE - 1) + 1)
        .max();
  }

  private boolean mayLock(String name) {
    Object bean = beans.getSingleton(name);
    return bean instanceof Executor || bean instanceof TaskScheduler || hasLockedMethods(bean);
  }

  private boolean hasLockedMethods(@Nullable Object bean) {
    return bean instanceof Advised
        && !MethodIntrospector.selectMethods(
                AopUtils.getTargetClass(bean),
                (Method method) ->
                    AnnotatedElementUtils.findMergedAnnotation(method, lockAnnotation))
            .isEmpty();
  }

  private List<String> connectionFactories() {
    ClassLoader loader = beans.getBeanClassLoader();
    return ClassUtils.isPresent(CONNECTION_FACTORY, loader)
        ? namesOf(ClassUtils.resolveClassName(CONNECTION_FACTORY, loader))
        : List.of();
  }

  private List<String> namesOf(Class<?>... types) {
    return Stream.of(types)
        .flatMap(type -> Stream.of(beans.getBeanNamesForType(type, true, false)))
        .toList();
  }

  private Set<String> withDependencies(Collection<String> names) {
    Set<String> all = new HashSet<>();
    Deque<String> unvisited = new ArrayDeque<>(names);
    while (!unvisited.isEmpty()) {
      String name = unvisited.remove();
      if (all.add(name)) {
        unvisited.addAll(List.of(beans.getDependenciesForBean(name)));
      }
    }
    return all;
  }
}
