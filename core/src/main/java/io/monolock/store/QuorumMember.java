// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import reactor.core.publisher.Mono;

/**
 * The operations that only a quorum needs from a store; see {@link LockStore#becomeMember}. They
 * follow the general rules of {@link LockStore}.
 */
public interface QuorumMember {

  /**
   * Marks the member as having lost no data, so that it can vote immediately. This is safe only
   * while no process holds a lock in the quorum.
   *
   * @return a {@code Mono} that completes once the member is marked
   */
  Mono<Void> declareNew();

  /**
   * Raises the fencing counters of the keys so that later fencing tokens exceed a value.
   *
   * @param keys the keys
   * @param token the owner token of the holder
   * @param number the fencing token that another member issued
   * @return {@code true} if every counter is now at least that value; {@code false}, with nothing
   *     changed, if the token does not own every key
   */
  Mono<Boolean> raiseFence(LockKeys keys, String token, long number);
}
