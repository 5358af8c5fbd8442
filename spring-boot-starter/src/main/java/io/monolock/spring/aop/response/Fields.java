// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.response;

import java.lang.reflect.Modifier;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.core.NativeDetector;
import org.springframework.util.ReflectionUtils;

/** Reads what a library's object wraps, if it has no accessor for that. */
final class Fields {

  /** A native image has no hints for the lambdas and generated classes that are read here. */
  static final boolean READABLE = !NativeDetector.inNativeImage();

  private Fields() {}

  /** Returns nothing where reflection is unavailable. */
  static Stream<Object> valuesOf(Object wrapper) {
    if (!READABLE) {
      return Stream.empty();
    }
    return Stream.<Class<?>>iterate(wrapper.getClass(), Objects::nonNull, Class::getSuperclass)
        .flatMap(type -> Stream.of(type.getDeclaredFields()))
        .filter(field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible())
        .flatMap(field -> Stream.ofNullable(ReflectionUtils.getField(field, wrapper)));
  }
}
