// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.AopContext;
import org.springframework.aop.framework.ReflectiveMethodInvocation;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.core.KotlinDetector;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Accesses the two pieces of Spring AOP's state that have no public setter. If a Spring version
 * lacks one of the fields, calls proceed without that piece. Also detects a fix that has no public
 * API.
 */
public final class AopInternals {

  private static final @Nullable Field CURRENT_PROXY =
      field(AopContext.class, "currentProxy", ThreadLocal.class);
  private static final @Nullable Field ATTRIBUTES =
      field(ReflectiveMethodInvocation.class, "userAttributes", Map.class);

  private AopInternals() {}

  /** Returns the slot behind {@link AopContext#currentProxy}. */
  @SuppressWarnings("unchecked")
  static ThreadSlot<Object> currentProxy() {
    if (CURRENT_PROXY == null) {
      return ThreadSlot.of(() -> null, proxy -> {});
    }
    var local =
        (ThreadLocal<@Nullable Object>)
            Objects.requireNonNull(ReflectionUtils.getField(CURRENT_PROXY, null));
    return ThreadSlot.of(local::get, local::set);
  }

  /**
   * Copies an invocation for use on another thread. Spring's clones share one unsynchronized map,
   * in which aspects keep their join point and bound arguments.
   */
  public static MethodInvocation copy(MethodInvocation invocation) {
    MethodInvocation copy =
        invocation instanceof ProxyMethodInvocation ofProxy ? ofProxy.invocableClone() : invocation;
    if (ATTRIBUTES != null && copy instanceof ReflectiveMethodInvocation clone) {
      ReflectionUtils.setField(ATTRIBUTES, clone, new HashMap<>(clone.getUserAttributes()));
    }
    return copy;
  }

  /** Returns whether proxies unbox a value class that a suspend function returns. */
  public static boolean unboxesSuspendResults() {
    return unboxingMethod().isPresent();
  }

  /** Looks for the fix itself, because a shaded jar does not report Spring's version. */
  private static Optional<Method> unboxingMethod() {
    if (!KotlinDetector.isKotlinReflectPresent()) {
      return Optional.empty();
    }
    try {
      Class<?> coroutines =
          ClassUtils.forName(
              "org.springframework.aop.framework.CoroutinesUtils",
              AopContext.class.getClassLoader());
      return Optional.of(
          coroutines.getDeclaredMethod(
              "findUnboxMethod", Method.class, Class.class, boolean.class));
    } catch (ReflectiveOperationException | LinkageError e) {
      return Optional.empty();
    }
  }

  private static @Nullable Field field(Class<?> owner, String name, Class<?> type) {
    Field field = ReflectionUtils.findField(owner, name, type);
    return field != null && field.trySetAccessible() ? field : null;
  }

  /** Keeps the fields and the method in a native image. */
  public static final class Hints implements RuntimeHintsRegistrar {
    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      Stream.of(CURRENT_PROXY, ATTRIBUTES)
          .filter(Objects::nonNull)
          .forEach(hints.reflection()::registerField);
      unboxingMethod()
          .ifPresent(method -> hints.reflection().registerMethod(method, ExecutableMode.INVOKE));
    }
  }
}
