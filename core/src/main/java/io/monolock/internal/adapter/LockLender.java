// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.util.Optional;
import java.util.Set;
import reactor.core.publisher.Mono;

/**
 * Intercepts the acquisitions that have it in their Reactor context, under this class as the key.
 * Every API acquires through the engine, so a scope can keep all of them from waiting for itself.
 */
public interface LockLender {

  /**
   * An intercepted acquisition.
   *
   * @param options with a zero wait for a single attempt
   */
  record Request(Set<String> keys, LockOptions options, Borrower borrower) {}

  /** Acquires the keys of a request as a loan. */
  @FunctionalInterface
  interface Borrower {

    /**
     * Returns an acquisition that reenters a lock, and whose release leaves the keys to that lock.
     * The result is empty unless the token holds all keys in this locker, in a sufficient mode.
     *
     * @param onEnd called when an emitted handle is released or lost
     */
    Optional<Mono<Lock>> borrowFrom(String token, Runnable onEnd);
  }

  /** Returns the acquisition, or a loan in its place. Called at subscription. */
  Mono<Lock> lendOr(Request request, Mono<Lock> acquisition);
}
