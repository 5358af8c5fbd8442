// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.store;

import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.ForwardingLockStore;
import io.monolock.store.Grant;
import io.monolock.store.LockStore;
import io.monolock.store.Transfer;
import java.util.List;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A decorator that sees each acquisition, extension and release in one method, because it does not
 * forward the calls that would bypass its overrides. It has no views unless a subclass adds them.
 */
public abstract class DelegatingLockStore extends ForwardingLockStore {

  protected DelegatingLockStore(LockStore store) {
    super(store);
  }

  @Override
  protected LockStore wrap(LockStore view) {
    if (view.equals(store)) {
      return this;
    }
    throw new IllegalArgumentException(
        getClass().getName() + " supports only non-fair exclusive locks; override in and weighted");
  }

  @Override
  public Mono<Grant> park(AcquireRequest request) {
    return Mono.empty();
  }

  @Override
  public Mono<Transfer> transfer(String from, AcquireRequest next) {
    return Transfer.inTwoCalls(this, from, next);
  }

  @Override
  public Flux<ExtendRequest.Result> extendAll(List<ExtendRequest> requests) {
    return ExtendRequest.oneByOne(this, requests);
  }
}
