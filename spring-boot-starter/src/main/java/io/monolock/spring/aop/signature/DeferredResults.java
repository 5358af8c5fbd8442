// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop.signature;

import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;

/** Recognizes results whose work continues after the method has returned and released its lock. */
public final class DeferredResults {

  /** By name, because several come from optional libraries. */
  private static final Set<String> TYPES =
      Set.of(
          "java.util.concurrent.Callable",
          "java.util.concurrent.CompletionStage",
          "java.util.concurrent.Flow$Publisher",
          "java.util.concurrent.Future",
          "java.util.stream.BaseStream",
          "kotlin.sequences.Sequence",
          "kotlinx.coroutines.Job",
          "kotlinx.coroutines.flow.Flow",
          "org.springframework.web.context.request.async.DeferredResult",
          "org.springframework.web.context.request.async.WebAsyncTask",
          "org.springframework.web.servlet.mvc.method.annotation.ResponseBodyEmitter",
          "org.springframework.web.servlet.mvc.method.annotation.StreamingResponseBody");

  private DeferredResults() {}

  /** Rejects such a type, also as a type argument: {@code ResponseEntity<Flux<Row>>}. */
  public static void reject(ResolvableType type) {
    if (Stream.concat(Stream.of(type), Stream.of(type.getGenerics()))
        .map(ResolvableType::toClass)
        .anyMatch(DeferredResults::isDeferred)) {
      throw new IllegalArgumentException(
          "the method returns "
              + type
              + ", whose work would run after the lock is released. Return a plain value, or"
              + " return a Mono, a Flux or a CompletableFuture.");
    }
  }

  public static boolean isDeferred(Class<?> type) {
    return isListed(type) || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null;
  }

  private static boolean isListed(@Nullable Class<?> type) {
    return type != null
        && (TYPES.contains(type.getName())
            || isListed(type.getSuperclass())
            || Stream.of(type.getInterfaces()).anyMatch(DeferredResults::isListed));
  }
}
