// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.Nanos;

/**
 * The times of a grant that determine whether its keys may go directly to the next local waiter.
 *
 * @param requestedAt when the command was created
 * @param sliceStartedAt since when this locker has had the keys without interruption
 * @param fairCutoff a waiter that arrived before this time can reuse the grant without overtaking a
 *     waiter in another process
 * @param wasQueued whether the locker had to wait in the store's queue for this time slice
 */
public record GrantTimes(
    long requestedAt, long sliceStartedAt, long fairCutoff, boolean wasQueued) {

  static final GrantTimes NONE = new GrantTimes(0, 0, Nanos.PAST, false);
}
