// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static java.util.Objects.requireNonNull;

import kotlin.coroutines.Continuation;
import kotlinx.coroutines.Job;
import kotlinx.coroutines.reactor.MonoKt;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * Converts between a coroutine and a Mono for a call through a type such as {@code suspend (Id) ->
 * Unit}. Spring does not, because {@code Function2.invoke} declares its continuation as an Object.
 */
final class SuspendFunctionType {

  private SuspendFunctionType() {}

  /** Runs the rest of the call in a coroutine, as Spring would. */
  static Mono<Object> proceed(LockedCall call) {
    @Nullable Object[] arguments = call.arguments();
    return MonoKt.mono(
        continuationIn(arguments).getContext().minusKey(Job.Key),
        (scope, continuation) -> {
          arguments[arguments.length - 1] = continuation;
          Object result;
          try {
            result = call.invoke();
          } catch (Throwable e) {
            result = Mono.error(e);
          }
          return result instanceof Mono<?> mono ? await(mono, arguments) : result;
        });
  }

  /** Returns the value, or suspends the continuation among the arguments. */
  static @Nullable Object await(Mono<?> result, @Nullable Object[] arguments) {
    return MonoKt.awaitSingleOrNull(result, continuationIn(arguments));
  }

  @SuppressWarnings("unchecked")
  static Continuation<Object> continuationIn(@Nullable Object[] arguments) {
    return (Continuation<Object>) requireNonNull(arguments[arguments.length - 1]);
  }
}
