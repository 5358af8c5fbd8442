// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.context;

import java.lang.reflect.Method;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import reactor.core.publisher.Hooks;

/**
 * Tells whether Reactor's automatic context propagation is enabled. Reactor 3.7.12 added a public
 * getter. Earlier releases of 3.7, which no longer change, have only the internal one behind it.
 */
public final class AutomaticPropagation {

  private static final Method GETTER = getter();

  private AutomaticPropagation() {}

  public static boolean isEnabled() {
    return Boolean.TRUE.equals(ReflectionUtils.invokeMethod(GETTER, null));
  }

  private static Method getter() {
    Method getter = ReflectionUtils.findMethod(Hooks.class, "isAutomaticContextPropagationEnabled");
    if (getter != null) {
      return getter;
    }
    Class<?> support =
        ClassUtils.resolveClassName(
            "reactor.core.publisher.ContextPropagationSupport", Hooks.class.getClassLoader());
    Method internal =
        Objects.requireNonNull(
            ReflectionUtils.findMethod(support, "shouldPropagateContextToThreadLocals"));
    ReflectionUtils.makeAccessible(internal);
    return internal;
  }

  /** Keeps the getter in a native image. */
  public static final class Hints implements RuntimeHintsRegistrar {
    @Override
    public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
      hints.reflection().registerMethod(GETTER, ExecutableMode.INVOKE);
    }
  }
}
