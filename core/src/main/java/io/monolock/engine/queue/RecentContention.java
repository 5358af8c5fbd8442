// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockKeys;
import java.util.Arrays;

/**
 * Remembers the keys for which a caller has just had to wait. The next caller subscribes to
 * wake-ups before its first attempt, which saves repeating that attempt.
 *
 * <p>Like {@link RecentSlices}, this is a direct-mapped cache of hash codes. A collision only makes
 * one attempt more expensive.
 */
final class RecentContention {

  private static final long RECENT = SECONDS.toNanos(1);
  private static final int SIZE = 256;

  private final int[] hashes = new int[SIZE];
  private final long[] validUntil = new long[SIZE];

  RecentContention() {
    Arrays.fill(validUntil, Nanos.PAST);
  }

  void onGrantedAfterRefusal(LockKeys keys, long now) {
    int slot = Math.floorMod(keys.hashCode(), SIZE);
    hashes[slot] = keys.hashCode();
    validUntil[slot] = now + RECENT;
  }

  /** Returns whether the keys were contended, and forgets them until that happens again. */
  boolean take(LockKeys keys, long now) {
    int slot = Math.floorMod(keys.hashCode(), SIZE);
    if (hashes[slot] != keys.hashCode() || validUntil[slot] <= now) {
      return false;
    }
    validUntil[slot] = Nanos.PAST;
    return true;
  }
}
