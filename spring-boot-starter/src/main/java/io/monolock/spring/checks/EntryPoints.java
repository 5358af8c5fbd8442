// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.aop.signature.LockedAnnotations;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.context.event.EventListener;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The methods of a bean class that a post-processor may register for later calls. */
record EntryPoints(Class<?> type) {

  /** Name prefixes of annotations that make no post-processor keep the bean. */
  private static final List<String> PASSIVE =
      List.of(
          Locked.class.getName(),
          "java.",
          "javax.annotation.",
          "jakarta.annotation.",
          "jakarta.inject.",
          "kotlin.",
          "org.springframework.aot.",
          "org.springframework.beans.",
          "org.springframework.cache.",
          "org.springframework.context.",
          "org.springframework.lang.",
          "org.springframework.transaction.");

  private static final String JOB_ANNOTATION = ".*(Scheduled|Listener|(Kafka|Rabbit)Handler)";

  private static final String JOB_TYPE =
      "(org\\.springframework|jakarta\\.jms)\\..*(Listener|Runner|Tasklet|QuartzJobBean)|org\\.quartz\\.Job";

  /** Returns whether a locked method can be found by another annotation or by an interface. */
  boolean mayBeLocked() {
    return locked().anyMatch(method -> isAnnotated(method) || isInInterface(method));
  }

  /** Returns whether the proxy forwards every annotated method, locked or not, to the bean. */
  boolean areCallableOn(Object proxy) {
    return Stream.of(
            ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS))
        .filter(EntryPoints::isAnnotated)
        .allMatch(
            method ->
                AopUtils.isJdkDynamicProxy(proxy)
                    ? ClassUtils.hasMethod(proxy.getClass(), method)
                    : Modifier.isStatic(method.getModifiers()) || isOverridable(method));
  }

  /**
   * Returns the locked methods with {@code @Scheduled}, {@code @KafkaListener} and the like. An
   * event listener is not among them, because Spring looks up its bean by name.
   */
  List<Method> lockedJobsAndListeners() {
    return locked()
        .filter(
            method ->
                ByName.hasAnnotation(method, ".*\\.Scheduled")
                    || (ByName.hasAnnotation(method, JOB_ANNOTATION)
                        && !ByName.hasAnnotation(
                            method, Pattern.quote(EventListener.class.getName()))))
        .toList();
  }

  /** Returns whether a framework calls the method, and not for an HTTP request. */
  static boolean isJobOrListener(Method method, Class<?> type) {
    return ByName.hasAnnotation(method, JOB_ANNOTATION + "|.*\\.(MessageMapping|ServiceActivator)")
        || ByName.supertypes(type, JOB_TYPE)
            .flatMap(job -> Stream.of(job.getDeclaredMethods()))
            .anyMatch(
                declared ->
                    declared.getName().equals(method.getName())
                        && declared.getParameterCount() == method.getParameterCount());
  }

  private Stream<Method> locked() {
    return LockedAnnotations.annotationsIn(type).keySet().stream();
  }

  private boolean isInInterface(Method method) {
    // By name, because the parameter types of a generic interface differ.
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .flatMap(any -> Stream.of(any.getMethods()))
        .map(KotlinBridge::sourceName)
        .anyMatch(KotlinBridge.sourceName(method)::equals);
  }

  private boolean isOverridable(Method method) {
    int modifiers = method.getModifiers();
    return (modifiers & (Modifier.PRIVATE | Modifier.FINAL)) == 0
        && ((modifiers & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0
            || method.getDeclaringClass().getPackage().equals(type.getPackage()));
  }

  private static boolean isAnnotated(Method method) {
    return annotations(method).findAny().isPresent();
  }

  private static Stream<String> annotations(Method method) {
    return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).stream()
        .map(annotation -> annotation.getType().getName())
        .filter(name -> PASSIVE.stream().noneMatch(name::startsWith));
  }
}
