// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import java.lang.reflect.Method;
import java.lang.reflect.TypeVariable;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ClassUtils;
import org.springframework.util.ConcurrentReferenceHashMap;
import org.springframework.util.ReflectionUtils;

/**
 * A parameter that receives an instance of a Kotlin value class through a generic declaration, and
 * the underlying value otherwise.
 *
 * @param nullable whether null means that there is no instance, rather than an underlying null
 */
public record ValueParameter(int index, Method box, Method unbox, boolean nullable) {

  static final String BOX = "box-impl";
  static final String UNBOX = "unbox-impl";

  private static final Map<Class<?>, Method> UNBOX_METHODS = new ConcurrentReferenceHashMap<>();

  static ValueParameter of(int index, Class<?> valueClass, boolean nullable) {
    Method unbox = unboxMethodOf(valueClass);
    Method box = ClassUtils.getMethod(valueClass, BOX, unbox.getReturnType());
    ReflectionUtils.makeAccessible(box);
    return new ValueParameter(index, box, unbox, nullable);
  }

  public static @Nullable Object underlyingValue(Object instance) {
    return ReflectionUtils.invokeMethod(unboxMethodOf(instance.getClass()), instance);
  }

  private static Method unboxMethodOf(Class<?> valueClass) {
    Method unbox = UNBOX_METHODS.get(valueClass);
    if (unbox == null) {
      unbox = ClassUtils.getMethod(valueClass, UNBOX);
      ReflectionUtils.makeAccessible(unbox);
      UNBOX_METHODS.put(valueClass, unbox);
    }
    return unbox;
  }

  public boolean isBoxedIn(Method declaration) {
    return declaration.getGenericParameterTypes()[index] instanceof TypeVariable
        || !declaration.getParameterTypes()[index].equals(unbox.getReturnType());
  }

  /** Converts an argument in either form to the requested form. */
  public @Nullable Object convert(@Nullable Object argument, boolean boxed) {
    if (box.getDeclaringClass().isInstance(argument) == boxed || (argument == null && nullable)) {
      return argument;
    }
    return boxed
        ? ReflectionUtils.invokeMethod(box, null, new @Nullable Object[] {argument})
        : ReflectionUtils.invokeMethod(unbox, argument);
  }
}
