// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to acquire keys.
 *
 * @param keys the keys
 * @param token the owner token of the new holder
 * @param metadata text stored with the token; may be empty
 * @param ttl the minimum remaining TTL, 1 ms or more
 * @param fenced whether to issue a fencing token, which must exceed all earlier ones for any of the
 *     keys; a repeat of the same acquisition returns the same fencing token
 * @param turn the waiter's position, if a refusal should queue it; a store without a queue ignores
 *     it
 * @param waits whether the caller attempts again after a refusal, so that the store need not spend
 *     time on making sure of one
 */
public record AcquireRequest(
    LockKeys keys,
    String token,
    String metadata,
    Duration ttl,
    boolean fenced,
    @Nullable Turn turn,
    boolean waits) {

  /**
   * Creates a single attempt, which is not queued.
   *
   * @param keys the keys
   * @param token the owner token of the new holder
   * @param metadata text stored with the token; may be empty
   * @param ttl the minimum remaining TTL, 1 ms or more
   * @param fenced whether to issue a fencing token
   */
  public AcquireRequest(
      LockKeys keys, String token, String metadata, Duration ttl, boolean fenced) {
    this(keys, token, metadata, ttl, fenced, null, false);
  }

  /**
   * Changes the position in the queue.
   *
   * @param newTurn the position, or null for an attempt that is not queued
   * @return a copy with that turn
   */
  public AcquireRequest withTurn(@Nullable Turn newTurn) {
    return new AcquireRequest(keys, token, metadata, ttl, fenced, newTurn, waits);
  }

  /** Returns a description without the token and the metadata. */
  @Override
  public String toString() {
    return "AcquireRequest[keys=%s, ttl=%s, fenced=%s, turn=%s, waits=%s]"
        .formatted(keys, ttl, fenced, turn, waits);
  }
}
