// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A deliberately broken store whose release deletes the keys without checking the owner token. It
 * implements a handoff as a release followed by an acquisition.
 */
final class ReleaseWithoutToken implements InvocationHandler {

  private final LockStore store;

  private ReleaseWithoutToken(LockStore store) {
    this.store = store;
  }

  static LockStore of(LockStore store) {
    return (LockStore)
        Proxy.newProxyInstance(
            LockStore.class.getClassLoader(),
            new Class<?>[] {LockStore.class},
            new ReleaseWithoutToken(store));
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] args) throws Throwable {
    return switch (method.getName()) {
      case "release" -> forceRelease(((ReleaseRequest) args[0]).keys());
      case "transfer" -> InvocationHandler.invokeDefault(proxy, method, args);
      default -> invoke(method, args);
    };
  }

  private Mono<Boolean> forceRelease(LockKeys keys) {
    return Flux.fromIterable(keys.asList()).concatMap(store::forceRelease).then(Mono.just(true));
  }

  private Object invoke(Method method, Object[] args) throws Throwable {
    try {
      return method.invoke(store, args);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
