// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockStoreException;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.PendingReleases;
import io.monolock.engine.multikey.OverlappingQueue;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * What one wait queue knows about its keys. The queue's collaborators read this instead of the
 * queue itself. It also represents the queue as the requester of a {@link Lease}.
 */
final class QueueState {

  private final QueueContext context;
  private final OverlappingQueue queue;
  private final LockKeys keys;
  private final @Nullable String token;
  private final boolean singleAttempt;

  /** The waiters that could not be served at once, and so count toward the {@link WaitLimits}. */
  private int admittedWaiters;

  private boolean notified;
  private boolean seenRoom;
  private int refusalsSinceRelease;
  private @Nullable Lease localHolder;
  private LastResponse lastResponse = LastResponse.NONE;
  private long movedAt;

  QueueState(QueueContext context, OverlappingQueue queue, Waiter first) {
    this.context = context;
    this.queue = queue;
    this.keys = first.keys();
    this.token = first.call().suppliedToken();
    this.singleAttempt = first.call().isSingleAttempt();
    this.movedAt = context.engine().now();
  }

  QueueContext context() {
    return context;
  }

  long now() {
    return context.engine().now();
  }

  LockKeys keys() {
    return keys;
  }

  /** Returns the caller-supplied token, if any. */
  @Nullable String token() {
    return token;
  }

  boolean isSingleAttempt() {
    return singleAttempt;
  }

  boolean isPrivate() {
    return singleAttempt || token != null;
  }

  AttemptThrottle throttle() {
    return context.throttle(lastResponse.isNone());
  }

  // Contention

  /** Returns whether a caller has had to wait, in which case a single attempt must not overtake. */
  boolean isContended() {
    return admittedWaiters > 0;
  }

  /** Counts a waiter toward the locker's limits, or returns the error if there is no room. */
  @Nullable LockStoreException tryAdmitWaiter() {
    LockStoreException error = context.limits().tryAdd(keys, admittedWaiters == 0);
    if (error == null) {
      admittedWaiters++;
    }
    return error;
  }

  void onAdmittedWaiterLeft() {
    admittedWaiters--;
    context.limits().remove(admittedWaiters == 0);
  }

  /**
   * Returns whether an attempt may join the store's queue. A key can have any number of queues with
   * other keys or their own tokens, which the store can limit only once they have subscribed.
   */
  boolean mayJoinStoreQueue() {
    return isContended() || (token == null && keys.size() == 1);
  }

  /** Returns whether the store sends wake-ups, and the keys are busy enough to need them. */
  boolean isNotified() {
    return notified;
  }

  void onNotified() {
    notified = true;
  }

  /** Expects wake-ups from the start if the previous caller for the keys had to wait. */
  void recallContention() {
    notified = notified || (!isPrivate() && context.recentContention().take(keys, now()));
  }

  /** Returns whether free keys were granted as shared since the last unsuccessful attempt. */
  boolean hasSeenRoom() {
    return seenRoom;
  }

  /** Returns whether another holder may fit, which makes an immediate attempt worthwhile. */
  boolean mayHaveRoom() {
    return localHolder == null && (!isContended() || seenRoom);
  }

  // Other queues and holders of this locker

  /** See {@link OverlapArbiter#oldestRival}. */
  @Nullable OverlappingQueue rival() {
    return context.arbiter().oldestRival(queue);
  }

  /** See {@link OverlapArbiter#isBehindQueuesInStore}. */
  boolean isBehindQueuesInStore(int count) {
    return context.arbiter().isBehindQueuesInStore(queue, count);
  }

  /** Returns the exclusive lease of a former waiter, from which the head expects to take over. */
  @Nullable Lease localHolder() {
    return localHolder;
  }

  boolean isHeldLocally() {
    return localHolder != null;
  }

  void setLocalHolder(@Nullable Lease lease) {
    localHolder = lease;
  }

  // Outcomes

  LastResponse lastResponse() {
    return lastResponse;
  }

  /** Returns when a waiter was last served, or moved up in the store's queue. */
  long movedAt() {
    return movedAt;
  }

  void onMoved() {
    movedAt = now();
  }

  void onGranted(Lease lease, boolean byTransfer, boolean afterRefusal) {
    seenRoom = !lease.isExclusive() && (seenRoom || !byTransfer);
    lastResponse = lastResponse.withGrant(now());
    if (afterRefusal && notified) {
      context.recentContention().onGrantedAfterRefusal(keys, now());
    }
  }

  void onBusy(@Nullable Duration holderTtl) {
    lastResponse = LastResponse.busy(now(), holderTtl);
    boolean isReleasing = context.leases().pendingReleases().mark(keys) != PendingReleases.NONE;
    refusalsSinceRelease = isReleasing ? 0 : Math.min(refusalsSinceRelease + 1, 2);
  }

  /**
   * Returns whether the keys were found busy although this locker had given them up. The first
   * refusal after a release does not show that, because its attempt may have come before.
   */
  boolean isBusyForCertain() {
    return lastResponse.isBusy() && refusalsSinceRelease == 2;
  }

  void onFailure(StoreFailure failure) {
    lastResponse = lastResponse.withFailure(now(), failure);
  }

  void onUnsuccessful() {
    seenRoom = false;
  }
}
