// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * Intercepts the acquisitions that have it in their Reactor context, under this class as the key,
 * or else in {@link #OF_THREAD}. Every API acquires through the engine, so a scope can keep all of
 * them from waiting for itself.
 */
public interface LockLender {

  /** For callers that block, and so drop their context. */
  ThreadLocal<@Nullable LockLender> OF_THREAD = new ThreadLocal<>();

  /**
   * An intercepted acquisition.
   *
   * @param options with a zero wait for a single attempt
   * @param refusal the result if the wait ends without the lock
   * @param failOnClose fails like a waiting call when the locker closes
   */
  record Request(
      Object store,
      Set<String> keys,
      LockOptions options,
      Mono<Lock> refusal,
      Mono<Void> failOnClose,
      Borrower borrower) {}

  /** Acquires the keys of a request as a loan. */
  @FunctionalInterface
  interface Borrower {

    /**
     * Returns an acquisition that reenters a lock. The later of the two releases frees a key. The
     * result is empty unless the token holds all keys in this locker, in a sufficient mode.
     *
     * @param onEnd called when an emitted handle is released or lost
     */
    Optional<Mono<Lock>> borrowFrom(String token, Runnable onEnd);
  }

  /** Returns the acquisition, or a loan in its place. Called at subscription. */
  Mono<Lock> lendOr(Request request, Mono<Lock> acquisition);

  /** Returns the lender for a subscription on the calling thread. */
  static @Nullable LockLender of(ContextView context) {
    return context.hasKey(LockLender.class) ? context.get(LockLender.class) : OF_THREAD.get();
  }
}
