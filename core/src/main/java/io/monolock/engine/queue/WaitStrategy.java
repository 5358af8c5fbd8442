// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * How the waiters of one lock type wait. An instance belongs to one queue and returns decisions,
 * which the queue carries out. The defaults suit an exclusive lock.
 */
interface WaitStrategy {

  /** The upper limit of {@link #maxPlaces}. */
  int MAX_PLACES = 32;

  /**
   * The circumstances of an attempt.
   *
   * @param isTransfer whether it takes the keys from a holder in this locker
   * @param isFirstAttempt whether its place has not attempted before
   * @param isFirstPlace whether its place is at the front of the queue
   */
  record Situation(boolean isTransfer, boolean isFirstAttempt, boolean isFirstPlace) {}

  /** Returns whether waiters must be served in FIFO order across processes. */
  boolean isFifo();

  /** Returns whether one waiter needs the room of another, and so can take over its grant. */
  default boolean competesWithOwnType() {
    return true;
  }

  /** Returns how many waiters may talk to the store while the head is of this type. */
  default int maxPlaces() {
    return 1;
  }

  /** Returns whether a waiter needs an entry in the store's queue now. */
  boolean needsEntry();

  /** Returns whether entries are used up so fast that a new place cannot delay its own. */
  default boolean needsEntriesAtOnce() {
    return false;
  }

  /** Returns the time that determines the position of the waiter's entry. */
  long waitingSince(Waiter waiter);

  /** Plans the attempt that is about to be sent. */
  AttemptPlan planAttempt(Waiter waiter, Situation situation);

  /** Returns whether the next release serves a refused waiter; see {@link ParkingPolicy}. */
  default boolean mayPark(LockOptions options, Grant.Busy refusal) {
    return false;
  }

  default void onGranted(Queueing queueing, boolean afterRefusal) {}

  /**
   * Handles an attempt that was refused or has failed.
   *
   * @param refusal null after a failure
   * @return the time by which to attempt again, or {@link Nanos#NEVER}
   */
  default long onUnsuccessful(Queueing queueing, long requestedAt, Grant.@Nullable Busy refusal) {
    return Nanos.NEVER;
  }

  /** Handles an error reply, and returns whether to attempt again at once, in another way. */
  default boolean onRejected(Queueing queueing, boolean isTransient) {
    return false;
  }
}
