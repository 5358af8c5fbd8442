// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.LockObserver;
import io.monolock.ReactiveLocker;
import io.monolock.engine.runtime.EngineLock;
import io.monolock.store.LockStore;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Collection;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/** Builds a locker whose collaborators record every call that is made under the engine lock. */
final class ForeignCallDetector {

  private final Set<String> calls = ConcurrentHashMap.newKeySet();
  private final Queue<Throwable> violations = new ConcurrentLinkedQueue<>();
  private volatile EngineLock lock = new EngineLock();

  StoreLocker build(LockStore store, Scheduler timer, Scheduler publishOn) {
    StoreLocker locker =
        (StoreLocker)
            ReactiveLocker.builder(watch(LockStore.class, store))
                .timer(watch(Scheduler.class, timer))
                .publishOn(watch(Scheduler.class, publishOn))
                .observer(watch(LockObserver.class, new LockObserver() {}))
                .build();
    lock = locker.engine().lock();
    return locker;
  }

  Set<String> calls() {
    return calls;
  }

  Collection<Throwable> violations() {
    return violations;
  }

  void check(String call) {
    calls.add(call);
    if (lock.isHeldByCurrentThread()) {
      violations.add(new AssertionError(call + " was called under the engine lock"));
    }
  }

  /** Checks all signals of a publisher, in both directions. */
  <T> Flux<T> watch(String name, Publisher<T> publisher) {
    return Flux.from(publisher)
        .doOnSubscribe(subscription -> check(name))
        .doOnEach(signal -> check(name))
        .doOnCancel(() -> check(name));
  }

  @SuppressWarnings("ReferenceEquality") // a proxy equals only itself
  private <T> T watch(Class<T> type, T target) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              String name = method.getName();
              if (name.equals("equals")) {
                return proxy == arguments[0];
              }
              if (!name.equals("now")) {
                check(name);
              }
              try {
                return watchResult(name, method.invoke(target, arguments));
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }

  private Object watchResult(String name, Object result) {
    if (result instanceof LockStore view) {
      return watch(LockStore.class, view);
    }
    if (result instanceof Mono<?> mono) {
      return Mono.fromDirect(watch(name, mono));
    }
    return result instanceof Flux<?> flux ? watch(name, flux) : result;
  }
}
