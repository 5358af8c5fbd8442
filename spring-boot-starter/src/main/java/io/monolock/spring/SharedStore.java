// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import io.monolock.store.ForwardingLockStore;
import io.monolock.store.LockStore;
import reactor.core.publisher.Mono;

/**
 * A store that several lockers use: none of them closes it, as the others may still have locks in
 * it. {@link LockerShutdown} does, after all lockers.
 */
final class SharedStore extends ForwardingLockStore {

  SharedStore(LockStore store) {
    super(store);
  }

  @Override
  protected LockStore wrap(LockStore view) {
    return new SharedStore(view);
  }

  @Override
  public Mono<Void> close() {
    return Mono.empty();
  }
}
