// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.KotlinBridge;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.core.BridgeMethodResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ConcurrentReferenceHashMap;

/**
 * The {@link Locked} methods of each class. A class's methods are read once and together, so that a
 * mistake in any of them fails at startup.
 */
final class LockedMethods {

  private static final Logger LOG = LoggerFactory.getLogger(LockedMethods.class);
  private static final Map<Class<?>, Map<Method, MergedAnnotation<Locked>>> ANNOTATIONS =
      new ConcurrentReferenceHashMap<>();

  private final Map<Class<?>, Map<Method, LockedMethod>> byClass = new ConcurrentHashMap<>();
  private final LockedMethod.Reader reader;

  LockedMethods(LockedMethod.Reader reader) {
    this.reader = reader;
  }

  boolean areIn(Class<?> type) {
    return !in(type).isEmpty();
  }

  /**
   * @param method the called method, which may be declared in an interface
   * @param targetClass the class of the object it was called on
   */
  @Nullable LockedMethod of(Method method, Class<?> targetClass) {
    Map<Method, LockedMethod> all = in(targetClass);
    return all.isEmpty() ? null : all.get(ofClass(method, targetClass));
  }

  /**
   * Returns the class's implementation of a method. Interfaces that declare the same method share
   * one implementation, even in a proxy.
   */
  static Method ofClass(Method method, Class<?> type) {
    Class<?> userClass = ClassUtils.getUserClass(type);
    return AopUtils.getMostSpecificMethod(
        BridgeMethodResolver.findBridgedMethod(KotlinBridge.follow(method, userClass)), userClass);
  }

  @Nullable LockedMethod of(MethodInvocation invocation) {
    Method method = invocation.getMethod();
    Object target = invocation.getThis();
    return of(method, target != null ? target.getClass() : method.getDeclaringClass());
  }

  /** Looks up the locker on each use, because it does not exist yet when the methods are read. */
  ReactiveLocker lockerOf(LockedMethod method) {
    BeanFactory beans = reader.beans();
    String name = method.locker();
    try {
      return name.isEmpty()
          ? beans.getBean(ReactiveLocker.class)
          : beans.getBean(name, ReactiveLocker.class);
    } catch (NoUniqueBeanDefinitionException e) {
      throw new IllegalStateException(
          method
              + " matches several ReactiveLocker beans: "
              + e.getBeanNamesFound()
              + ". Select one with locker = \"...\", or declare the additional lockers with"
              + " @Bean(defaultCandidate = false). A @Primary locker would take over every"
              + " method that selects none.",
          e);
    } catch (BeansException e) {
      throw new IllegalStateException(
          method
              + " needs a ReactiveLocker bean"
              + (name.isEmpty() ? ", but there is none" : " named " + name),
          e);
    }
  }

  void forEach(Consumer<LockedMethod> action) {
    byClass.values().forEach(methods -> methods.values().forEach(action));
  }

  /** Returns nothing for a class that no locking proxy has asked about. */
  Collection<LockedMethod> alreadyRead(Class<?> type) {
    return byClass.getOrDefault(ClassUtils.getUserClass(type), Map.of()).values();
  }

  private Map<Method, LockedMethod> in(Class<?> type) {
    Class<?> userClass = ClassUtils.getUserClass(type);
    Map<Method, LockedMethod> known = byClass.get(userClass);
    return known != null ? known : byClass.computeIfAbsent(userClass, this::read);
  }

  private Map<Method, LockedMethod> read(Class<?> type) {
    Map<Method, LockedMethod> methods = new LinkedHashMap<>();
    annotationsIn(type)
        .forEach(
            (method, locked) -> methods.put(ofClass(method, type), read(method, type, locked)));
    warnAboutInherited(type, methods);
    if (!methods.isEmpty()) {
      BridgeWarnings.warnAboutUnpaired(type, methods);
      SelfCalls.warnAbout(type, methods);
    }
    return Map.copyOf(methods);
  }

  private LockedMethod read(Method method, Class<?> type, MergedAnnotation<Locked> locked) {
    if (KotlinBridge.follow(method, type).equals(method)) {
      return reader.read(method, method, type, locked);
    }
    Method override = ofClass(method, type);
    try {
      return reader.read(method, override, type, locked);
    } catch (IllegalStateException invalidOverride) {
      // The application may call only the generic declaration, which can be valid by itself.
      LockedMethod generic = reader.read(method, method, type, locked);
      boolean exposed = new ProxyCheck(reader.beans()).exposes(override, type);
      BridgeWarnings.warnAboutInvalidOverride(method, override, exposed, invalidOverride);
      return generic;
    }
  }

  /** Reports annotated interface methods that a superclass without that interface implements. */
  private static void warnAboutInherited(Class<?> type, Map<Method, LockedMethod> found) {
    ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .flatMap(declaring -> annotationsIn(declaring).keySet().stream())
        .map(declared -> ofClass(declared, type))
        .filter(method -> method.getDeclaringClass() != type && !found.containsKey(method))
        .distinct()
        .forEach(
            method ->
                LOG.warn(
                    "{}: calls run without the lock, because the method is inherited from a class that"
                        + " does not implement the annotated interface. Override it in the bean's class.",
                    LockedMethod.nameOf(method, type)));
  }

  /** Finds the annotated methods of a class without validating them. */
  static Map<Method, MergedAnnotation<Locked>> annotationsIn(Class<?> type) {
    return ANNOTATIONS.computeIfAbsent(type, LockedMethods::scan);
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

  static @Nullable MergedAnnotation<Locked> annotationOf(Method method) {
    MergedAnnotation<Locked> found =
        MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY).get(Locked.class);
    return found.isPresent() ? found : null;
  }
}
