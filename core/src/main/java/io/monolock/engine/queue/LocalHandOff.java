// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.lease.GrantTimes;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the keys that a local holder releases go directly to the head of their queue: by
 * local handoff, which reuses the lease and sends nothing, or by a transfer, which replaces the
 * release command. An exclusive lock is passed on only until its {@link TimeSlice} is used up.
 */
final class LocalHandOff {

  /** What to do instead of a local handoff. */
  enum Decision {
    TRANSFER,
    RELEASE,
    /** Release, and leave the keys to other processes for a moment. */
    YIELD
  }

  private static final long MAX_GRANT_AGE = MILLISECONDS.toNanos(100);

  private final QueueState state;
  private final TimeSlice timeSlice;

  /** Whether the head expects a permit from a local holder, as the previous head got one. */
  private boolean expectsPermit;

  LocalHandOff(QueueState state, TimeSlice timeSlice) {
    this.state = state;
    this.timeSlice = timeSlice;
  }

  /**
   * Returns whether a used lease is as good as a new one. The next caller must get nearly its full
   * TTL and no more, and a deleted key must not go unnoticed for long. A fenced caller always needs
   * a new fencing token, and readers do not wait for each other in the first place.
   *
   * @param age the time since the grant was requested
   * @param untilExpiry the longest time for which the store may still keep the keys
   */
  static boolean isAsGoodAsNew(LockOptions options, long age, long untilExpiry) {
    long ttl = Nanos.of(options.ttl());
    return !options.fenced()
        && !options.shared()
        && age <= Math.min(ttl / 100, MAX_GRANT_AGE)
        && untilExpiry <= ttl;
  }

  /** Returns whether the head may continue with the lease of a released hold. */
  boolean mayReuse(Hold released, Waiter head, WaitStrategy strategy) {
    Lease lease = released.lease();
    long now = state.now();
    return isAsGoodAsNew(
            released.options(), now - lease.grantRequestedAt(), lease.latestExpiry() - now)
        && Compatibility.isInterchangeable(released.options(), head.options())
        && (!strategy.isFifo() || lease.isFairFor(head.call().startedAt()))
        && !isSliceUsedUp(lease);
  }

  Decision decideOnRelease(Lease from, Waiter head, WaitStrategy strategy, Place first) {
    if (!strategy.competesWithOwnType() || head.options().permits() != from.permits()) {
      return Decision.RELEASE;
    }
    return from.isExclusive() && isSliceUsedUp(from) && !mustJoinBeforeYield(first)
        ? Decision.YIELD
        : Decision.TRANSFER;
  }

  /** Ends the time slice, and returns until when to leave the keys to other processes. */
  long startYielding(Lease from) {
    state.setLocalHolder(null);
    return timeSlice.startYielding(from.sliceStartedAt(), state.now());
  }

  /** Returns whether a local release will probably make the head's attempt unnecessary. */
  boolean isExpected() {
    return state.isHeldLocally() || expectsPermit;
  }

  /** Returns whether the head must get its entry in the store's queue without delay. */
  boolean needsEntryNow(Place first) {
    Lease holder = state.localHolder();
    return holder != null && isSliceUsedUp(holder) && mustJoinBeforeYield(first);
  }

  /** Without an entry, a fair waiter would be overtaken while its locker yields. */
  private static boolean mustJoinBeforeYield(Place first) {
    return first.waiter().options().fair() && !first.hasCurrentEntry();
  }

  private boolean isSliceUsedUp(Lease lease) {
    return timeSlice.isUsedUp(lease.sliceStartedAt(), state.now());
  }

  /** Returns the times that decide for how long a grant may be passed on. */
  GrantTimes timesOf(AcquireCommand attempt, Grant.Granted grant) {
    long requestedAt = attempt.requestedAt();
    boolean othersQueued = grant.awaited() || !grant.fresh(); // A repeated grant does not tell.
    long fairCutoff = othersQueued ? Nanos.PAST : requestedAt;
    // A transfer continues the time slice, except for permits, which the store keeps fair.
    Lease previous = attempt.lease().isExclusive() ? attempt.sourceLease() : null;
    if (previous != null) {
      return new GrantTimes(
          requestedAt, previous.sliceStartedAt(), fairCutoff, previous.wasQueued());
    }
    Queueing queueing = attempt.queueing();
    return new GrantTimes(
        requestedAt,
        Math.min(attempt.plan().heldSince(), state.now()),
        fairCutoff,
        queueing.promoted() && queueing.joins() && state.isContended());
  }

  // Events

  void onHeadAttended() {
    expectsPermit = false;
  }

  void onGranted(AcquireCommand attempt) {
    if (!attempt.isTransfer()) {
      timeSlice.onGranted();
    }
  }

  /**
   * Records that a waiter gets the keys. A contended queue remembers it as the local holder.
   *
   * @param passedOn whether they come from a local holder, and no other process waits for them
   */
  void onServed(Waiter waiter, Lease lease, @Nullable Waiter next, boolean passedOn) {
    expectsPermit =
        passedOn
            && next != null
            && next.options().permits() == lease.permits()
            && Compatibility.needSameRoom(next.options(), waiter.options());
    if (lease.isExclusive()
        && !state.isPrivate()
        && (state.isContended() || state.isHeldLocally() || next != null)) {
      state.setLocalHolder(lease);
      state.onBusy(waiter.options().ttl());
    }
  }

  void onKeysFreed(@Nullable Lease owner) {
    if (owner == state.localHolder()) {
      state.setLocalHolder(null);
    }
  }
}
