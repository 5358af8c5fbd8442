// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.Lease.GrantTimes;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.queue.Attempt.Plan;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import org.jspecify.annotations.Nullable;

/**
 * Passes the keys that a local holder releases directly to the head of their queue: by local
 * handoff, which reuses the lease and sends nothing, or by a transfer, which replaces the release
 * command. An exclusive lock is passed on only until its {@link TimeSlice} is used up.
 */
final class LocalHandOff {

  private static final long MAX_GRANT_AGE = MILLISECONDS.toNanos(100);

  private final WaitQueue queue;
  private final TimeSlice timeSlice;

  /** The exclusive lease of a former waiter, from which the head expects to take over. */
  private @Nullable Lease holder;

  /** Whether the head expects a permit from a local holder, as the previous head got one. */
  private boolean expectsPermit;

  LocalHandOff(WaitQueue queue, TimeSlice timeSlice) {
    this.queue = queue;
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
    long ttl = Nanos.of(options.initialTtl());
    return !options.fenced()
        && !options.shared()
        && age <= Math.min(ttl / 100, MAX_GRANT_AGE)
        && untilExpiry <= ttl;
  }

  /** Returns whether the head may continue with the lease of a released hold. */
  boolean canHandOff(Hold released) {
    Waiter head = queue.head();
    Lease lease = released.lease();
    long now = queue.engine().now();
    return head != null
        && isAsGoodAsNew(
            released.options(), now - lease.grantRequestedAt(), lease.latestExpiry() - now)
        && Compatibility.isInterchangeable(released.options(), head.options())
        && (!queue.strategyOf(head).isFifo() || lease.isFairFor(head.call().startedAt()))
        && !isSliceUsedUp(lease)
        && !queue.yieldToStarvingWaiter(head);
  }

  /** Returns whether a transfer to a waiter has replaced the release command. */
  boolean tryTransfer(LeaseCommand<Boolean> release) {
    Waiter head = queue.head();
    Lease from = release.lease();
    if (head == null
        || queue.yieldToStarvingWaiter(head)
        || !queue.strategyOf(head).competesWithOwnType()
        || head.options().permits() != from.permits()) {
      return false;
    }
    Place first = queue.places().first();
    boolean yields = from.isExclusive() && isSliceUsedUp(from) && !mustJoinBeforeYield(first);
    if (yields) {
      holder = null;
      queue.yieldUntil(timeSlice.startYielding(from.sliceStartedAt(), queue.engine().now()));
    } else {
      queue.startAttempt(queue.places().transferRecipient(from, head), release);
    }
    queue.advance();
    return !yields;
  }

  boolean hasHolder() {
    return holder != null;
  }

  /** Returns whether a local release will probably make the head's attempt unnecessary. */
  boolean isExpected() {
    return hasHolder() || expectsPermit;
  }

  /** Returns whether the head must get its entry in the store's queue without delay. */
  boolean needsEntryNow(Place first) {
    return holder != null && isSliceUsedUp(holder) && mustJoinBeforeYield(first);
  }

  /** Without an entry, a fair waiter would be overtaken while its locker yields. */
  private static boolean mustJoinBeforeYield(Place first) {
    return first.waiter().options().fair() && !first.hasCurrentEntry();
  }

  private boolean isSliceUsedUp(Lease lease) {
    return timeSlice.isUsedUp(lease.sliceStartedAt(), queue.engine().now());
  }

  /** Returns the times that decide for how long a grant may be passed on. */
  GrantTimes timesOf(Attempt attempt, Grant.Granted grant) {
    long requestedAt = attempt.requestedAt();
    // A repeated grant does not show whether other waiters were queued.
    boolean othersQueued = grant.awaited() || !grant.fresh();
    long fairCutoff = othersQueued ? Nanos.PAST : requestedAt;
    // A transfer continues the time slice, except for permits, which the store keeps fair.
    Lease previous = attempt.lease().isExclusive() ? attempt.sourceLease() : null;
    if (previous != null) {
      return new GrantTimes(
          requestedAt, previous.sliceStartedAt(), fairCutoff, previous.wasQueued());
    }
    Plan plan = attempt.plan();
    return new GrantTimes(
        requestedAt,
        Math.min(plan.heldSince(), queue.engine().now()),
        fairCutoff,
        plan.promoted() && plan.joins() && queue.isContended());
  }

  // Events

  void onHeadAttended() {
    expectsPermit = false;
  }

  void onGranted(Attempt attempt) {
    if (!attempt.isTransfer()) {
      timeSlice.onGranted();
    }
  }

  /** Records an exclusive grant that no waiter can use, and whose release follows. */
  void onGrantUnused(Lease lease) {
    holder = lease;
  }

  /**
   * Records that a waiter gets the keys, and returns whether the queue remembers it as the local
   * holder.
   *
   * @param passedOn whether they come from a local holder, and no other process waits for them
   */
  boolean onServed(Waiter waiter, Lease lease, boolean passedOn) {
    Waiter next = queue.head();
    expectsPermit =
        passedOn
            && next != null
            && next.options().permits() == lease.permits()
            && Compatibility.needSameRoom(next.options(), waiter.options());
    boolean remembered =
        lease.isExclusive()
            && !queue.isPrivate()
            && (queue.isContended() || holder != null || next != null);
    holder = remembered ? lease : holder;
    return remembered;
  }

  void onKeysFreed(@Nullable Lease owner) {
    if (owner == holder) {
      holder = null;
    }
  }
}
