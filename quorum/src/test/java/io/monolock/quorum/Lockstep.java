// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.store.LockStore;
import io.monolock.store.QuorumMember;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Holds back a quorum's replies until all members have replied. Otherwise a member outside the
 * majority can lag behind, and report the TTL from before an extension to the next call.
 */
final class Lockstep {

  private final AtomicInteger inFlight = new AtomicInteger();

  LockStore member(LockStore member) {
    return decorate(
        member,
        call ->
            call.doFirst(inFlight::incrementAndGet).doFinally(any -> inFlight.decrementAndGet()));
  }

  LockStore quorum(LockStore quorum) {
    Mono<Integer> idle =
        Mono.fromSupplier(inFlight::get)
            .filter(calls -> calls == 0)
            .repeatWhenEmpty(polls -> polls.delayElements(Duration.ofMillis(1)));
    return decorate(quorum, call -> call.delayUntil(reply -> idle));
  }

  private static LockStore decorate(LockStore store, Function<Mono<?>, Mono<?>> decorator) {
    return decorate(LockStore.class, store, decorator);
  }

  private static <T> T decorate(Class<T> type, T store, Function<Mono<?>, Mono<?>> decorator) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          try {
            Object result = method.invoke(store, arguments);
            if (result instanceof LockStore view) {
              return decorate(view, decorator);
            }
            if (result instanceof QuorumMember member) {
              return decorate(QuorumMember.class, member, decorator);
            }
            if (result instanceof Flux<?> results && method.getName().equals("extendAll")) {
              return decorator.apply(results.collectList()).flatMapIterable(all -> (List<?>) all);
            }
            return result instanceof Mono<?> call ? decorator.apply(call) : result;
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
