// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.util.Set;
import reactor.core.publisher.Mono;

/**
 * Intercepts the acquisitions that have it in their Reactor context, under this class as the key.
 * Every API acquires through the engine, so a scope can keep all of them from waiting for itself.
 */
@FunctionalInterface
public interface LockLender {

  /** Returns the acquisition, or a handle on keys that are already held. Called at subscription. */
  Mono<Lock> lendOr(
      ReactiveLocker locker, Set<String> keys, LockOptions options, Mono<Lock> acquisition);
}
