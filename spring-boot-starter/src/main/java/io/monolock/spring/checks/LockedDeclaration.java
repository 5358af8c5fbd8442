// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.checks;

import io.monolock.spring.Locked;
import io.monolock.spring.aop.signature.DeclaredResult;
import java.lang.reflect.Method;
import java.util.List;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotation;

/**
 * What the checks know about a valid {@link Locked} method.
 *
 * @param name for messages
 * @param beanClass the annotated interface if the bean is a generated proxy or a lambda
 * @param hasAsync whether the method or its class is {@code @Async}
 */
public record LockedDeclaration(
    String name,
    Method method,
    Class<?> beanClass,
    MergedAnnotation<Locked> annotation,
    Result result,
    boolean hasAsync,
    List<Method> fallbacks) {

  /** How a method delivers its value. */
  public enum Result {
    PLAIN,
    SUSPENDED,
    /** In a Mono or a future. */
    SINGLE,
    /** In a Flux. */
    STREAM
  }

  /** Returns whether the whole call runs on the thread of its caller. */
  boolean isSynchronous() {
    return result == Result.PLAIN && !hasAsync;
  }

  /** Returns the type of the value, without the publisher or future that delivers it. */
  ResolvableType valueType() {
    ResolvableType declared = new DeclaredResult(method).typeIn(beanClass);
    return result == Result.SINGLE || result == Result.STREAM ? declared.getGeneric(0) : declared;
  }
}
