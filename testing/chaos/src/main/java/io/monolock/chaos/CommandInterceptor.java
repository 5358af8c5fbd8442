// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.store.LockStore;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import reactor.core.publisher.Mono;

/** Decorates the commands of a store, in all of its modes. */
@FunctionalInterface
interface CommandInterceptor {

  /** Returns the replacement for the result of the store method with the given name. */
  Mono<?> intercept(String operation, Mono<?> command);

  /** Returns a view of the store whose commands pass through the interceptor. */
  static LockStore around(LockStore store, CommandInterceptor interceptor) {
    return (LockStore)
        Proxy.newProxyInstance(
            LockStore.class.getClassLoader(),
            new Class<?>[] {LockStore.class},
            (proxy, method, args) -> {
              Object result;
              try {
                result = method.invoke(store, args);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
              if (result instanceof LockStore inMode) {
                return around(inMode, interceptor);
              }
              return result instanceof Mono<?> command
                  ? interceptor.intercept(method.getName(), command)
                  : result;
            });
  }
}
