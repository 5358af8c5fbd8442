// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import reactor.core.publisher.Mono;

/**
 * The result of transferring keys from one owner token to another. The previous holder waits for
 * it, so a store emits it as soon as it knows the result of the release.
 *
 * @param released whether the previous token owned all keys and released them
 * @param grant the rest of the transfer, to which the locker subscribes once: it emits the result
 *     of the acquisition for the next token, and fails like {@link LockStore#acquire}
 */
public record Transfer(boolean released, Mono<Grant> grant) {

  /**
   * Creates the result of a transfer that is already complete.
   *
   * @param released whether the previous token owned all keys and released them
   * @param grant the result of the acquisition for the next token
   */
  public Transfer(boolean released, Grant grant) {
    this(released, Mono.just(grant));
  }

  /**
   * Implements {@link LockStore#transfer} with a release and an acquisition.
   *
   * @param store the store to call
   * @param from the owner token of the current holder
   * @param next the acquisition for the next holder
   * @return the results of both calls
   */
  public static Mono<Transfer> inTwoCalls(LockStore store, String from, AcquireRequest next) {
    return store
        .release(new ReleaseRequest(next.keys(), from, Duration.ZERO))
        .map(released -> new Transfer(released, store.acquire(next)));
  }
}
