// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Extension;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Is named like a class that a mocking library generates, and forwards every method as that does.
 */
final class Store$Generated extends DelegatingLockStore {

  int extensions;

  Store$Generated(LockStore store) {
    super(store);
  }

  @Override
  public Mono<Boolean> extend(LockKeys keys, String token, Duration ttl) {
    extensions++;
    return store.extend(keys, token, ttl);
  }

  @Override
  public Flux<Extension.Result> extendAll(List<Extension> all) {
    return store.extendAll(all);
  }
}
