// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.spring.aop.context.AopInternals;
import io.monolock.spring.aop.context.AutomaticPropagation;
import io.monolock.spring.aop.context.ThreadState;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxOperator;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoOperator;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * An invocation that continues after the proxy has returned: once per subscription, on the thread
 * that receives the lock.
 *
 * <p>Each step gets the {@link ThreadState} of the thread that would run it without a lock. The
 * keys, the remaining advice and the method get the caller's, and the subscription to the method's
 * result gets the subscriber's.
 */
@SuppressWarnings("try")
final class DeferredInvocation {

  private final MethodInvocation invocation;
  private final ThreadState caller = ThreadState.capture(Context.empty());
  private final BiFunction<MethodInvocation, ContextView, LockedCall> calls;

  /** Captures the state of the calling thread. */
  DeferredInvocation(
      MethodInvocation invocation, BiFunction<MethodInvocation, ContextView, LockedCall> calls) {
    this.invocation = AopInternals.copy(invocation);
    this.calls = calls;
  }

  Mono<Object> mono(Function<LockedCall, Mono<Object>> run) {
    return Mono.deferContextual(context -> run.apply(newCall(invocation, context)));
  }

  Flux<Object> flux(Function<LockedCall, Flux<Object>> run) {
    return Flux.deferContextual(context -> run.apply(newCall(invocation, context)));
  }

  /** Gives each subscription its own arguments, so that it can replace the continuation. */
  Mono<Object> suspended(Function<LockedCall, Mono<Object>> run) {
    return Mono.deferContextual(
        context -> run.apply(newCall(AopInternals.copy(invocation), context)));
  }

  private LockedCall newCall(MethodInvocation original, ContextView context) {
    ThreadState subscriber =
        ThreadState.capture(AutomaticPropagation.isEnabled() ? context : Context.empty());
    ThreadState state = caller.overriddenBy(subscriber);
    try (var ignored = state.bind()) {
      return calls.apply(
          new RedirectedInvocation(
              original, rest -> subscribedWith(subscriber, proceed(rest, state))),
          context);
    }
  }

  private static @Nullable Object proceed(MethodInvocation rest, ThreadState state)
      throws Throwable {
    try (var ignored = state.bind()) {
      return ExposeInvocationInterceptor.INSTANCE.invoke(AopInternals.copy(rest));
    }
  }

  private static @Nullable Object subscribedWith(ThreadState state, @Nullable Object result) {
    if (result instanceof Mono<?> mono) {
      return new MonoOperator<Object, Object>(mono) {
        @Override
        public void subscribe(CoreSubscriber<? super Object> subscriber) {
          try (var ignored = state.bind()) {
            source.subscribe(subscriber);
          }
        }
      };
    }
    if (result instanceof Flux<?> flux) {
      return new FluxOperator<Object, Object>(flux) {
        @Override
        public void subscribe(CoreSubscriber<? super Object> subscriber) {
          try (var ignored = state.bind()) {
            source.subscribe(subscriber);
          }
        }
      };
    }
    return result;
  }
}
