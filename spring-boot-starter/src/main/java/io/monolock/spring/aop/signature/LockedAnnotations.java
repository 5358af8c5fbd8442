// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import io.monolock.spring.Locked;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.BridgeMethodResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ConcurrentReferenceHashMap;

/** Finds the {@link Locked} annotations of a class, and the methods that they apply to. */
public final class LockedAnnotations {

  private static final Logger LOG = LoggerFactory.getLogger(LockedAnnotations.class);
  private static final Map<Class<?>, Map<Method, MergedAnnotation<Locked>>> ANNOTATIONS =
      new ConcurrentReferenceHashMap<>();

  private LockedAnnotations() {}

  /**
   * Returns the class's implementation of a method. Interfaces that declare the same method share
   * one implementation, even in a proxy.
   */
  public static Method ofClass(Method method, Class<?> type) {
    Class<?> userClass = ClassUtils.getUserClass(type);
    return AopUtils.getMostSpecificMethod(
        BridgeMethodResolver.findBridgedMethod(KotlinBridge.follow(method, userClass)), userClass);
  }

  /** Names an annotated method for messages. */
  public static String nameOf(Method method, Class<?> type) {
    return "@Locked on "
        + type.getName()
        + "."
        + SourceSignature.declaredName(method)
        + Arrays.stream(method.getParameterTypes())
            .map(Class::getSimpleName)
            .collect(Collectors.joining(", ", "(", ")"));
  }

  /** Finds the annotated methods of a class without validating them. */
  public static Map<Method, MergedAnnotation<Locked>> annotationsIn(Class<?> type) {
    return ANNOTATIONS.computeIfAbsent(type, LockedAnnotations::scan);
  }

  private static Map<Method, MergedAnnotation<Locked>> scan(Class<?> type) {
    if (!AnnotationUtils.isCandidateClass(type, Locked.class)) {
      return Map.of();
    }
    try {
      Map<Method, MergedAnnotation<Locked>> found =
          MethodIntrospector.selectMethods(type, (Method method) -> annotationOf(method));
      return found.isEmpty() ? found : oncePerFunction(found, type);
    } catch (IllegalStateException | LinkageError e) {
      // The signatures refer to missing classes, so the methods cannot be called either.
      LOG.debug("Cannot inspect the methods of {}", type, e);
      return Map.of();
    }
  }

  /** Keeps a Kotlin bridge only if its target inherits the annotation through it. */
  private static Map<Method, MergedAnnotation<Locked>> oncePerFunction(
      Map<Method, MergedAnnotation<Locked>> found, Class<?> type) {
    List<Method> bridges = KotlinBridge.in(type).stream().map(KotlinBridge::method).toList();
    Map<Method, MergedAnnotation<Locked>> kept = new LinkedHashMap<>(found);
    bridges.forEach(kept::remove);
    for (Method bridge : bridges) {
      Method function = ofClass(bridge, type);
      if (kept.keySet().stream().noneMatch(method -> ofClass(method, type).equals(function))) {
        MergedAnnotations.from(bridge, SearchStrategy.TYPE_HIERARCHY).stream(Locked.class)
            // An annotation on a bridge is a copy, which Spring may have taken from an overload.
            .filter(locked -> locked.getSource() instanceof Method source && !source.isBridge())
            .findFirst()
            .ifPresent(locked -> kept.put(bridge, locked));
      }
    }
    return kept;
  }

  public static @Nullable MergedAnnotation<Locked> annotationOf(Method method) {
    MergedAnnotation<Locked> found =
        MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).get(Locked.class);
    return found.isPresent() ? found : null;
  }
}
