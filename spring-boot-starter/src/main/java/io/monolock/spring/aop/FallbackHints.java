// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.signature.LockedAnnotations;
import java.lang.reflect.Method;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.beans.factory.aot.BeanRegistrationAotContribution;
import org.springframework.beans.factory.aot.BeanRegistrationAotProcessor;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.util.ClassUtils;

/**
 * Keeps fallbacks in a native image. It starts from the bean, because a subclass may declare them.
 */
final class FallbackHints implements BeanRegistrationAotProcessor {

  @Override
  public @Nullable BeanRegistrationAotContribution processAheadOfTime(RegisteredBean bean) {
    Class<?> type = ClassUtils.getUserClass(bean.getBeanClass());
    List<Method> fallbacks =
        LockedAnnotations.annotationsIn(type).values().stream()
            .map(locked -> locked.getString("fallback"))
            .filter(name -> !name.isEmpty())
            .flatMap(name -> FallbackReader.methodsNamed(name, type))
            .toList();
    if (fallbacks.isEmpty()) {
      return null;
    }
    return (generation, code) -> {
      ReflectionHints hints = generation.getRuntimeHints().reflection();
      fallbacks.forEach(method -> hints.registerMethod(method, ExecutableMode.INVOKE));
    };
  }
}
