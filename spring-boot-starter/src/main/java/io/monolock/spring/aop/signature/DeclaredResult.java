// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import org.springframework.core.KotlinDetector;
import org.springframework.core.MethodParameter;
import org.springframework.core.ResolvableType;

/**
 * The result that a method declares. Unlike {@link MethodParameter}, it can read the {@code
 * Nothing} of a suspend function, which it presents as Void.
 */
public record DeclaredResult(Method method) {

  public Class<?> rawType() {
    return isUnreadableBySpring() ? Void.class : parameter().getParameterType();
  }

  public ResolvableType typeIn(Class<?> beanClass) {
    return isNothing()
        ? ResolvableType.forClass(Void.class)
        : ResolvableType.forMethodParameter(parameter().withContainingClass(beanClass));
  }

  public boolean isOptional() {
    // The continuation is a raw type only if Nothing is nullable.
    return (suspends() && isNothing()) ? continuation() instanceof Class : parameter().isOptional();
  }

  /** Kotlin compiles {@code Nothing} to Void, or to a continuation without a type argument. */
  boolean isNothing() {
    if (!suspends()) {
      return method.getReturnType() == Void.class
          && KotlinDetector.isKotlinType(method.getDeclaringClass());
    }
    return continuation() instanceof Class || isUnreadableBySpring();
  }

  /** Returns whether this is the non-null {@code Nothing} of a suspend function. */
  public boolean isUnreadableBySpring() {
    return suspends()
        && continuation() instanceof ParameterizedType generic
        && generic.getActualTypeArguments()[0] instanceof WildcardType value
        && value.getLowerBounds().length == 0;
  }

  private boolean suspends() {
    return KotlinDetector.isSuspendingFunction(method);
  }

  private Type continuation() {
    return method.getGenericParameterTypes()[method.getParameterCount() - 1];
  }

  private MethodParameter parameter() {
    return new MethodParameter(method, -1);
  }
}
