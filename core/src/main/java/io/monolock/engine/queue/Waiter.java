// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A caller in a wait queue: what the queue reads, and the outcomes that it reports. */
interface Waiter {

  Call call();

  /** Returns the keys and options to acquire, which may be only one part of the call's lock. */
  Acquisition acquisition();

  /** Returns whether the waiter was in its queue when the sequence number was drawn. */
  boolean wasQueuedBefore(long sequence);

  /** Returns whether the waiter's retry spec has yet to allow the next attempt. */
  boolean isBackingOff();

  void countAttempt();

  /** Records that the waiter cannot be served at once. */
  void startWaiting();

  /** Accepts a hold. The queue has already removed the waiter. */
  void onGranted(Hold granted);

  void onRefused(@Nullable Duration retryAfter);

  /** Starts the backoff of a new head to which the previous head's refusal also applies. */
  void inheritRefusal();

  void onStoreFailure(StoreFailure failure);

  /** Reports that an attempt with the waiter's own token was given up. */
  void onAttemptAbandoned();

  default LockKeys keys() {
    return acquisition().keys();
  }

  default LockOptions options() {
    return acquisition().options();
  }

  default long arrival() {
    return call().arrival();
  }

  /** Returns whether only one token will do: the caller's, or that of its earlier parts. */
  default boolean isBoundToToken() {
    return options().token().isPresent();
  }
}
