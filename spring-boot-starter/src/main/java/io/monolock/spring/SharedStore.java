// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.store.DelegatingLockStore;
import io.monolock.store.Extension;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A store that several lockers use: none of them closes it, as the others may still have locks in
 * it. {@link LockerShutdown} does, after all lockers.
 */
final class SharedStore extends DelegatingLockStore {

  SharedStore(LockStore store) {
    super(store);
  }

  @Override
  public LockStore in(Mode mode) {
    return new SharedStore(store.in(mode));
  }

  @Override
  public LockStore weighted(int weight) {
    return new SharedStore(store.weighted(weight));
  }

  @Override
  public Mono<Grant> acquire(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced, Turn turn) {
    return store.acquire(keys, token, metadata, ttl, fenced, turn);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys, String from, String to, String metadata, Duration ttl, boolean fenced) {
    return store.transfer(keys, from, to, metadata, ttl, fenced);
  }

  @Override
  public Mono<Transfer> transfer(
      LockKeys keys,
      String from,
      String to,
      String metadata,
      Duration ttl,
      boolean fenced,
      Turn next) {
    return store.transfer(keys, from, to, metadata, ttl, fenced, next);
  }

  @Override
  public Mono<Grant> park(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    return store.park(keys, token, metadata, ttl, fenced);
  }

  /** A generated class, as for an aspect or a mock, may intercept only {@code extend}. */
  @Override
  public Flux<Extension.Result> extendAll(List<Extension> extensions) {
    Class<?> type = store.getClass();
    return type.getName().contains("$") && type.getEnclosingClass() == null
        ? super.extendAll(extensions)
        : store.extendAll(extensions);
  }

  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }
}
