// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.multikey;

import io.monolock.LockOptions;
import io.monolock.store.LockKeys;
import org.jspecify.annotations.Nullable;

/** A wait queue, as the {@link OverlapArbiter} sees it. */
public interface OverlappingQueue {

  /** The arrival of the head of a queue without waiters. */
  long NO_HEAD = Long.MAX_VALUE;

  LockKeys keys();

  /** Returns the caller-supplied token, if any. */
  @Nullable String token();

  /** Returns the sequence number that orders the heads of all queues by age. */
  long headArrival();

  /** Returns null if there are no waiters. */
  @Nullable LockOptions headOptions();

  /** Returns whether the head waits, or is about to wait, in the store's queue. */
  boolean headNeedsEntry();

  boolean isInStoreQueue();

  /** Returns whether its waiters wait for the store to recover, and not for the keys. */
  boolean isStoreFailing();

  /** Makes the head attempt. The arbiter calls this only from a timer, never while it answers. */
  void attemptNow();
}
