// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;

/** The result of an acquisition attempt: {@link Granted} or {@link Busy}. */
public sealed interface Grant {

  /**
   * Computes how long a holder can rely on a grant, measured from before the request was sent. The
   * margin allows for a server clock that runs faster than the local clock.
   *
   * @param ttl the requested TTL
   * @return 99% of the TTL minus 2 ms; negative for a TTL below about 2 ms
   */
  static Duration trustedFor(Duration ttl) {
    return ttl.minusNanos(ttl.toNanos() / 100 + 2_000_000);
  }

  /**
   * The token now owns all keys, for at least the requested TTL.
   *
   * @param fresh whether the token owned none of the keys before
   * @param fencingToken the fencing token, if requested
   * @param incarnation the server's incarnation, read atomically with the grant; present for a
   *     {@linkplain LockStore#becomeMember() quorum member}
   * @param awaited whether other waiters were queued for the keys at the time of the grant; {@code
   *     false} if unknown
   */
  record Granted(
      boolean fresh, OptionalLong fencingToken, Optional<Incarnation> incarnation, boolean awaited)
      implements Grant {

    /**
     * Creates a grant without information about other waiters.
     *
     * @param fresh whether the token owned none of the keys before
     * @param fencingToken the fencing token, if requested
     * @param incarnation the server's incarnation, if the store is a quorum member
     */
    public Granted(boolean fresh, OptionalLong fencingToken, Optional<Incarnation> incarnation) {
      this(fresh, fencingToken, incarnation, false);
    }

    /**
     * Creates a grant from a store that is not a quorum member.
     *
     * @param fresh whether the token owned none of the keys before
     * @param fencingToken the fencing token, if requested
     */
    public Granted(boolean fresh, OptionalLong fencingToken) {
      this(fresh, fencingToken, Optional.empty());
    }
  }

  /**
   * No key was acquired, because at least one is held by another token or reserved for an earlier
   * waiter.
   *
   * @param remaining the time until the keys can become available without a release: the longest
   *     TTL of the conflicting keys, the earliest permit expiry of a full semaphore, or at least
   *     the expiry of earlier queue entries; empty if a conflicting key has no TTL
   * @param ahead the number of earlier waiters in the store's queue; a lower bound if the queue is
   *     long
   * @param shared whether readers or permit holders hold one of the keys
   */
  record Busy(Optional<Duration> remaining, int ahead, boolean shared) implements Grant {

    /**
     * Creates the result for keys that another token holds exclusively.
     *
     * @param remaining the longest TTL of the conflicting keys; empty if one has no TTL
     */
    public Busy(Optional<Duration> remaining) {
      this(remaining, 0, false);
    }
  }
}
