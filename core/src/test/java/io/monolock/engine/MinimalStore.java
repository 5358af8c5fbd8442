// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import reactor.core.publisher.Mono;

/** A store with only the required operations. */
class MinimalStore implements LockStore {

  final LockStore store;

  MinimalStore(LockStore store) {
    this.store = store;
  }

  @Override
  public Mono<Grant> acquire(AcquireRequest request) {
    return store.acquire(request);
  }

  @Override
  public Mono<Boolean> extend(ExtendRequest request) {
    return store.extend(request);
  }

  @Override
  public Mono<Boolean> release(ReleaseRequest request) {
    return store.release(request);
  }

  @Override
  public Mono<Duration> remaining(LockKeys keys, String token) {
    return store.remaining(keys, token);
  }

  @Override
  public Mono<Holder> inspect(String key) {
    return store.inspect(key);
  }

  @Override
  public Mono<Boolean> forceRelease(String key) {
    return store.forceRelease(key);
  }

  @Override
  public Mono<Void> close() {
    return store.close();
  }
}
