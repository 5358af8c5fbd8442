// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.context.AopInternals;
import io.monolock.spring.aop.signature.DeclaredResult;
import io.monolock.spring.aop.signature.DeferredResults;
import java.lang.reflect.Method;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** The kinds of result that a locked method can return. */
enum ResultType {
  MONO,
  FLUX,
  /** A future. The call itself acquires the lock, because a future has no subscription. */
  FUTURE,
  /** The method is a suspend function, which Spring calls as if it returned a Mono. */
  SUSPENDED,

  /** A plain value or void: the method runs on the calling thread. */
  BLOCKING,

  /** The future of an {@code @Async} method, for which the executor's thread waits anyway. */
  ASYNC_FUTURE;

  /** Returns whether the calling thread waits for the lock and runs the method. */
  boolean blocks() {
    return this == BLOCKING || this == ASYNC_FUTURE;
  }

  /**
   * Fails with an IllegalArgumentException when the method cannot be locked.
   *
   * @param mayBeSkipped whether a call can be skipped, in which case the return type must allow an
   *     empty or null result
   * @param async whether the method is {@code @Async}
   */
  static ResultType of(Method method, boolean mayBeSkipped, boolean async) {
    DeclaredResult result = new DeclaredResult(method);
    Class<?> type = result.rawType();
    if (type.getName().equals("kotlinx.coroutines.flow.Flow")) {
      // Adapting a Flow to a Flux and back loses the collector's dispatcher and null elements.
      throw new IllegalArgumentException(
          "Flow results are not supported. Remove the annotation and use Flow.withLock from"
              + " monolock-kotlin-coroutines-adapter.");
    }
    if (KotlinDetector.isSuspendingFunction(method)) {
      checkCoroutines(method);
      if (result.isUnreadableBySpring()) {
        throw new IllegalArgumentException(
            "Spring cannot proxy a suspend function that returns Nothing. Declare another return"
                + " type, such as Unit.");
      }
      checkBoxed(type);
      checkNullable(result, mayBeSkipped);
      return SUSPENDED;
    }
    if (type == Mono.class) {
      return MONO;
    }
    if (type == Flux.class) {
      return FLUX;
    }
    if (type == CompletableFuture.class || type == CompletionStage.class) {
      return async ? ASYNC_FUTURE : FUTURE;
    }
    if (type == Future.class && async) {
      return ASYNC_FUTURE;
    }
    DeferredResults.reject(ResolvableType.forMethodReturnType(method));
    if (type.isPrimitive()
        || (KotlinDetector.isKotlinReflectPresent()
            && KotlinDetector.isKotlinType(method.getDeclaringClass()))) {
      checkNullable(result, mayBeSkipped);
    }
    return BLOCKING;
  }

  /**
   * Adapts the result of a call. A suspend function's result is a plain value or null if other
   * advice, such as a cache, has answered without calling it.
   *
   * @return null if the method has returned null, which is not allowed
   */
  @SuppressWarnings("unchecked")
  @Nullable Publisher<Object> asPublisher(@Nullable Object given) {
    if (given instanceof Publisher<?> publisher) {
      return (Publisher<Object>) publisher;
    }
    if (this == SUSPENDED) {
      return Mono.justOrEmpty(given);
    }
    return given instanceof CompletionStage<?> stage
        ? Mono.fromCompletionStage((CompletionStage<Object>) stage)
        : null;
  }

  /** Without these libraries, Spring treats suspend functions as ordinary methods. */
  private static void checkCoroutines(Method method) {
    ClassLoader loader = method.getDeclaringClass().getClassLoader();
    if (!ClassUtils.isPresent("kotlinx.coroutines.reactor.MonoKt", loader)
        || !ClassUtils.isPresent("kotlin.reflect.full.KClasses", loader)) {
      throw new IllegalArgumentException(
          "Spring needs kotlinx-coroutines-reactor and kotlin-reflect to intercept a suspend"
              + " function. Add both dependencies.");
    }
  }

  /** Callers expect the underlying value, but older Spring proxies return the value class. */
  private static void checkBoxed(Class<?> type) {
    if (KotlinDetector.isInlineClass(type) && !AopInternals.unboxesSuspendResults()) {
      throw new IllegalArgumentException(
          "the function returns "
              + type.getSimpleName()
              + ", a value class, which this version of Spring does not unbox correctly. Upgrade to"
              + " Spring Framework 7.0.10 or later, or return the underlying value or a regular class.");
    }
  }

  /** Spring presents {@code Unit} as void, and callers do not use its value. */
  private static void checkNullable(DeclaredResult result, boolean mayBeSkipped) {
    if (mayBeSkipped && result.rawType() != void.class && !result.isOptional()) {
      throw new IllegalArgumentException(
          "a skipped call returns null, but the return type "
              + result.rawType().getSimpleName()
              + " is never null. Use a nullable type, or remove onBusy = SKIP.");
    }
  }
}
