// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import java.lang.reflect.AnnotatedElement;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;

/** Recognizes the annotations, types and beans of optional libraries by their names. */
final class ByName {

  private ByName() {}

  /** Matches a regular expression against direct, inherited and meta-annotations. */
  static boolean hasAnnotation(AnnotatedElement element, String pattern) {
    return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).stream()
        .anyMatch(annotation -> annotation.getType().getName().matches(pattern));
  }

  /** Returns the class itself, its superclasses and its interfaces, if their names match. */
  static Stream<Class<?>> supertypes(@Nullable Class<?> type, String pattern) {
    if (type == null) {
      return Stream.empty();
    }
    return Stream.concat(
        type.getName().matches(pattern) ? Stream.<Class<?>>of(type) : Stream.empty(),
        Stream.concat(
            supertypes(type.getSuperclass(), pattern),
            Stream.of(type.getInterfaces()).flatMap(parent -> supertypes(parent, pattern))));
  }

  /** Returns the names of the beans of a type, and creates no bean. */
  static List<String> beans(ConfigurableListableBeanFactory beans, String type) {
    ClassLoader loader = beans.getBeanClassLoader();
    return ClassUtils.isPresent(type, loader)
        ? List.of(beans.getBeanNamesForType(ClassUtils.resolveClassName(type, loader), true, false))
        : List.of();
  }
}
