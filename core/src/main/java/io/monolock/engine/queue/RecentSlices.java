// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockKeys;
import java.util.Arrays;

/**
 * Continues a {@link TimeSlice} when a locker releases keys and soon asks for them again. Without
 * it, a caller that loops would start a new slice each time, and always beat a more distant waiter.
 *
 * <p>This is a direct-mapped cache of hash codes, so a release allocates nothing and needs no
 * cleanup. A collision only makes one slice longer or shorter.
 */
final class RecentSlices {

  /** The start of a slice that is over, however short it was. */
  static final long OVER = Nanos.PAST;

  /** The start of a slice that begins with the next grant. */
  static final long NEW = Nanos.NEVER;

  /** A longer pause gives every waiter time to take the keys. */
  static final long MAX_PAUSE = MILLISECONDS.toNanos(250);

  private static final int SIZE = 1_024;

  private final int[] hashes = new int[SIZE];
  private final long[] startedAt = new long[SIZE];
  private final long[] resumableUntil = new long[SIZE];

  RecentSlices() {
    Arrays.fill(resumableUntil, Nanos.PAST);
  }

  void onReleased(LockKeys keys, long sliceStartedAt, long now) {
    int hash = keys.hashCode();
    int slot = Math.floorMod(hash, SIZE);
    hashes[slot] = hash;
    startedAt[slot] = sliceStartedAt;
    resumableUntil[slot] = now + MAX_PAUSE;
  }

  /**
   * Returns the start of the slice that the next attempt continues, {@link #NEW} or {@link #OVER}.
   * Only one attempt continues a slice, but it stays over for all attempts that follow the release
   * closely.
   */
  long resume(LockKeys keys, TimeSlice slice, long now) {
    int hash = keys.hashCode();
    int slot = Math.floorMod(hash, SIZE);
    if (hashes[slot] != hash || resumableUntil[slot] <= now) {
      return NEW;
    }
    if (startedAt[slot] == OVER || slice.isUsedUp(startedAt[slot], now)) {
      return OVER;
    }
    resumableUntil[slot] = Nanos.PAST;
    return startedAt[slot];
  }
}
