// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static io.monolock.spring.aop.signature.LockedAnnotations.annotationsIn;
import static io.monolock.spring.aop.signature.LockedAnnotations.nameOf;
import static io.monolock.spring.aop.signature.LockedAnnotations.ofClass;
import static java.util.Objects.requireNonNull;

import io.monolock.ReactiveLocker;
import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.DeferredResults;
import io.monolock.spring.aop.signature.KotlinBridge;
import io.monolock.spring.checks.LockedClass;
import io.monolock.spring.checks.LockedDeclaration;
import io.monolock.spring.checks.refusal.Refusal;
import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

/**
 * The {@link Locked} methods of each class. A class's methods are read once and together, so that a
 * mistake in any of them fails at startup.
 */
final class LockedMethods {

  private final Map<Class<?>, Map<Method, LockedMethod>> byClass = new ConcurrentHashMap<>();
  private final Map<Class<?>, Set<Refusal>> invalidOverrides = new ConcurrentHashMap<>();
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

  /** Does not remember a class whose bean has yet to be created, so that it stays lazy. */
  LockedClass describe(Class<?> type) {
    Map<Method, LockedMethod> known = byClass.get(type);
    Map<Method, LockedMethod> methods = known != null ? known : read(type);
    Map<Method, LockedDeclaration> declarations = new LinkedHashMap<>();
    annotationsIn(type)
        .forEach(
            (annotated, locked) -> {
              Method method = ofClass(annotated, type);
              declarations.put(method, requireNonNull(methods.get(method)).describe(locked));
            });
    return new LockedClass(
        type, declarations, List.copyOf(invalidOverrides.getOrDefault(type, Set.of())));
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
      boolean hidesLazyResult = hasDeferredResult(override) && !hasDeferredResult(method);
      if (hidesLazyResult || new ProxyCheck(reader.beans()).exposes(override, type)) {
        Throwable problem = Objects.requireNonNullElse(invalidOverride.getCause(), invalidOverride);
        invalidOverrides
            .computeIfAbsent(type, any -> ConcurrentHashMap.newKeySet())
            .add(
                new Refusal(
                    nameOf(override, type)
                        + ": calls of this override would fail or run without the lock.",
                    StringUtils.capitalize(String.valueOf(problem.getMessage()))));
      }
      return generic;
    }
  }

  private static boolean hasDeferredResult(Method method) {
    return DeferredResults.isDeferred(new DeclaredResult(method).rawType());
  }
}
