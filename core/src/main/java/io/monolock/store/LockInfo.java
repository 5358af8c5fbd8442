// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import io.monolock.internal.Text;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * A snapshot of one locked key, as emitted by {@link LockStore#list}. It contains no owner tokens.
 *
 * @param key the key as callers pass it to the locker, without the store's key prefix
 * @param mode whether the key is held exclusively or shared
 * @param remaining the remaining TTL of the key; empty if it has no TTL
 * @param holders the holders, as {@link LockStore#holders} reports them, but without metadata if
 *     the store cannot tell its locks from application data
 * @param queued the number of entries in the store's wait queue for the key, usually one per
 *     waiting locker and key set; empty if unknown. Waiters for a non-fair exclusive lock are not
 *     always queued in the store, so zero does not mean that nobody is waiting.
 */
public record LockInfo(
    String key,
    HoldMode mode,
    Optional<Duration> remaining,
    List<Holder> holders,
    OptionalInt queued) {

  /** How a key is held. Stores do not record permit limits, so a semaphore appears as shared. */
  public enum HoldMode {
    /** Held by one exclusive holder. */
    EXCLUSIVE,
    /** Held by readers or permit holders. */
    SHARED
  }

  /**
   * Creates a snapshot with an immutable copy of the holders.
   *
   * @param key the key, without the store's key prefix
   * @param mode how the key is held
   * @param remaining the remaining TTL, if the key has one
   * @param holders the holders
   * @param queued the length of the store's wait queue, if known
   */
  public LockInfo {
    holders = List.copyOf(holders);
  }

  /** Returns a single-line description with control characters escaped. */
  @Override
  public String toString() {
    return "LockInfo[key=%s, mode=%s, remaining=%s, holders=%s, queued=%s]"
        .formatted(Text.escaped(key), mode, remaining, holders, queued);
  }
}
