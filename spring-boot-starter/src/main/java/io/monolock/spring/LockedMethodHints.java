// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.stream.Stream;
import org.springframework.aot.hint.BindingReflectionHintsRegistrar;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.aot.hint.TypeReference;
import org.springframework.aot.hint.annotation.ReflectiveProcessor;

/**
 * Registers the native-image hints for a {@link Locked} method. They cover the method itself, for
 * its annotation and parameter names, and the members of its parameters that a key expression may
 * read.
 */
final class LockedMethodHints implements ReflectiveProcessor {

  @Override
  public void registerReflectionHints(ReflectionHints hints, AnnotatedElement element) {
    if (element instanceof Method method) {
      hints.registerMethod(method, ExecutableMode.INVOKE);
      hints.registerTypes(
          Stream.of(method.getParameterTypes()).map(TypeReference::of).toList(),
          type -> type.withMembers(MemberCategory.INVOKE_PUBLIC_METHODS));
      new BindingReflectionHintsRegistrar()
          .registerReflectionHints(hints, method.getGenericParameterTypes());
    }
  }
}
