// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ReflectionUtils;

/** Reads connection settings that Spring does not expose, or not in every supported version. */
final class Reflection {

  private Reflection() {}

  static <T> T field(Object target, Class<?> owner, String name, Class<T> type) {
    Field field = ReflectionUtils.findField(owner, name, type);
    Object value =
        field != null && field.trySetAccessible() ? ReflectionUtils.getField(field, target) : null;
    if (value == null) {
      throw unreadable(owner, name);
    }
    return type.cast(value);
  }

  /** Calls a method that is not overloaded. */
  static @Nullable Object call(Object target, Class<?> owner, String name, Object... arguments) {
    Method method = ReflectionUtils.findMethod(owner, name, (Class<?>[]) null);
    if (method == null || !method.trySetAccessible()) {
      throw unreadable(owner, name);
    }
    return ReflectionUtils.invokeMethod(method, target, arguments);
  }

  /** Fails if a subclass builds its own connections, which may ignore the configuration. */
  static void requireNotOverridden(Object factory, Class<?> owner, String... names) {
    for (String name : names) {
      Method method = ReflectionUtils.findMethod(factory.getClass(), name, (Class<?>[]) null);
      if (method != null && method.getDeclaringClass() != owner) {
        throw RedisAccess.unsupported(method.getDeclaringClass().getName() + " overrides " + name);
      }
    }
  }

  private static IllegalStateException unreadable(Class<?> owner, String member) {
    return RedisAccess.unsupported(owner.getSimpleName() + "." + member + " cannot be read");
  }
}
