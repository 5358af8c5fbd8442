// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.cache;

import java.lang.reflect.Executable;
import java.lang.reflect.Parameter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.util.ReflectionUtils;

/** The dependencies between the beans that exist, including lazy and scoped ones. */
final class BeanGraph {

  private final ConfigurableListableBeanFactory beans;
  private final Map<String, Class<?>> types = new ConcurrentHashMap<>();
  private final Map<Class<?>, List<Class<?>>> lazyTypes = new ConcurrentHashMap<>();

  BeanGraph(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
  }

  void add(String name, Class<?> type) {
    if (beans.containsBeanDefinition(name)) {
      types.put(name, type);
    }
  }

  /** Returns the number of beans, which only grows. */
  int size() {
    return types.size();
  }

  /** Returns what the beans depend on, even indirectly, but not through the excluded ones. */
  Set<String> dependenciesOf(Set<String> roots, Set<String> excluded) {
    Set<String> found = new HashSet<>();
    Deque<String> open = new ArrayDeque<>(roots);
    while (!open.isEmpty()) {
      for (String dependency : directDependenciesOf(open.pop())) {
        if (!excluded.contains(dependency) && found.add(dependency)) {
          open.push(dependency);
        }
      }
    }
    return found;
  }

  private List<String> directDependenciesOf(String name) {
    List<String> found = new ArrayList<>(List.of(beans.getDependenciesForBean(name)));
    List<Class<?>> lazy =
        lazyTypes.computeIfAbsent(types.getOrDefault(name, Object.class), BeanGraph::lazyTypesOf);
    for (Class<?> wanted : lazy) {
      types.entrySet().stream()
          .filter(other -> wanted.isAssignableFrom(other.getValue()))
          .forEach(other -> found.add(other.getKey()));
    }
    String scoped = ScopedProxyUtils.getTargetBeanName(name);
    if (types.containsKey(scoped)) {
      found.add(scoped);
    }
    return found;
  }

  /** Spring registers such a dependency only at its first use, and tells nobody. */
  private static List<Class<?>> lazyTypesOf(Class<?> type) {
    List<Class<?>> found = new ArrayList<>();
    try {
      ReflectionUtils.doWithFields(
          type,
          field -> found.add(field.getType()),
          field -> field.isAnnotationPresent(Lazy.class));
      Stream.<Executable>concat(
              Stream.of(type.getDeclaredConstructors()),
              Stream.of(ReflectionUtils.getAllDeclaredMethods(type)))
          .flatMap(executable -> Stream.of(executable.getParameters()))
          .filter(BeanGraph::isLazy)
          .forEach(parameter -> found.add(parameter.getType()));
    } catch (IllegalStateException | LinkageError e) {
      // The class refers to missing classes, so Spring cannot inject into it either.
    }
    return found;
  }

  /** On a factory method, the annotation delays the bean and not its arguments. */
  private static boolean isLazy(Parameter parameter) {
    Executable owner = parameter.getDeclaringExecutable();
    return parameter.isAnnotationPresent(Lazy.class)
        || (owner.isAnnotationPresent(Lazy.class) && !owner.isAnnotationPresent(Bean.class));
  }
}
