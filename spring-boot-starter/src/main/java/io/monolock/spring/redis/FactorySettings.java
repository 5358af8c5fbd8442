// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import java.lang.reflect.Method;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ReflectionUtils;

/** The settings of a connection factory whose type the starter knows. */
interface FactorySettings {

  /** Translates the settings to Lettuce. */
  RedisAccess access();

  /** Returns why the factory may connect differently, or null if the settings are certain. */
  @Nullable String uncertainty();

  /** Describes the first of the named methods that a subclass overrides, or returns null. */
  static @Nullable String findOverride(Object factory, Class<?> owner, String... names) {
    for (String name : names) {
      Method method = ReflectionUtils.findMethod(factory.getClass(), name, (Class<?>[]) null);
      if (method != null && method.getDeclaringClass() != owner) {
        return method.getDeclaringClass().getName() + " overrides " + name;
      }
    }
    return null;
  }
}
