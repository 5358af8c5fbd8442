// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static io.monolock.engine.queue.AttemptSchedule.POLL_INTERVAL;
import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.engine.lease.Lease;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * One lease of a {@link WaitQueue}, with at most one entry in the store's queue and one attempt
 * whose outcome it awaits. Beside that attempt, one may be parked in the store.
 *
 * <p>A place outlives its waiter: the next waiter takes over the lease, the entry and the attempt
 * in flight. Waiters that leave therefore cause no commands of their own. A grant ends the place.
 */
final class Place {

  /** How long after the holder's TTL to try again. */
  private static final long EXPIRY_MARGIN = MILLISECONDS.toNanos(1);

  private final WaitQueues queues;
  private final WaitQueue queue;
  private final AttemptSchedule schedule = new AttemptSchedule();

  private AcquireRequest waiter;

  /** The latest attempt, whether or not it is still in flight. The next reuses its lease. */
  private @Nullable AcquireCommand latest;

  /** The latest attempt that joined the store's queue, until the entry is gone. */
  private @Nullable AcquireCommand entry;

  private @Nullable AcquireCommand parked;
  private @Nullable WakeUpSubscription wakeUps;

  /** The offer of a grant that has overtaken the response to the head's attempt. */
  private @Nullable Runnable earlyGrant;

  private long earlyGrantDueAt = Nanos.NEVER;
  private boolean wasRefused;
  private boolean entryConfirmed;

  Place(WaitQueues queues, WaitQueue queue, AcquireRequest waiter) {
    this.queues = queues;
    this.queue = queue;
    this.waiter = waiter;
  }

  WaitQueue queue() {
    return queue;
  }

  AttemptSchedule schedule() {
    return schedule;
  }

  /** Returns the waiter that supplies the options and the age of the next attempt. */
  AcquireRequest waiter() {
    return waiter;
  }

  void assignTo(AcquireRequest next) {
    if (!HandOffPolicy.isInterchangeable(waiter.options(), next.options())) {
      schedule.allowParking(false);
    }
    waiter = next;
  }

  /** Returns the arrival of the waiter whose position this place has in the store's queue. */
  long rank() {
    return (latest == null ? waiter : latest.request()).arrival();
  }

  boolean hasAttempted() {
    return latest != null;
  }

  boolean wasRefused() {
    return wasRefused;
  }

  boolean isInFlight() {
    return schedule.isInFlight();
  }

  boolean isTransferring() {
    return isInFlight() && latest != null && latest.isTransfer();
  }

  /** A grant is kept only once. */
  boolean mayKeepEarlyGrant(AcquireCommand attempt) {
    return awaits(attempt) && earlyGrantDueAt == Nanos.NEVER;
  }

  /** Keeps the grant of the attempt in flight, which goes on counting as unanswered. */
  void keepEarlyGrant(AcquireCommand attempt, Grant.Granted grant, long until) {
    earlyGrant = () -> attempt.offer(grant);
    earlyGrantDueAt = until;
  }

  boolean hasEarlyGrant() {
    return earlyGrant != null;
  }

  long earlyGrantDueAt() {
    return earlyGrantDueAt;
  }

  void offerEarlyGrant() {
    Runnable offer = requireNonNull(earlyGrant);
    earlyGrant = null;
    offer.run();
  }

  boolean awaits(AcquireCommand attempt) {
    return attempt == latest && isInFlight();
  }

  boolean hasLease(Lease lease) {
    return latest != null && latest.lease() == lease;
  }

  boolean hasEntry() {
    return entry != null;
  }

  boolean hasEntrySince(long waitingSince) {
    return entry != null && entry.queueing().waitingSince() == waitingSince && suitsWaiter(entry);
  }

  /**
   * Returns whether the waiter can continue with the lease of an attempt. It cannot if the mode or
   * the token differs, or if a parked attempt could still get a grant that the waiter cannot use.
   */
  private boolean suitsWaiter(AcquireCommand attempt) {
    return HandOffPolicy.mayShareLease(attempt.options(), waiter.options())
        && (parked == null || HandOffPolicy.isInterchangeable(parked.options(), waiter.options()));
  }

  /** Returns whether the store has responded to an attempt that joined its queue. */
  boolean isEntryConfirmed() {
    return entryConfirmed;
  }

  /** Makes the next attempt recompute the entry's position from the time waited. */
  void restateEntry() {
    entryConfirmed = false;
  }

  /** Returns the lease for the next attempt, which is a new one if the last does not suit it. */
  Lease nextLease() {
    if (latest != null && suitsWaiter(latest)) {
      return latest.lease();
    }
    Lease lease = queues.leases().open(waiter.acquisition(), waiter.store());
    lease.addRequester(queue);
    return lease;
  }

  /**
   * Sends an attempt.
   *
   * @param watch whether to subscribe to wake-ups before it
   */
  void start(AcquireCommand attempt, Duration timeout, boolean watch) {
    AcquireCommand previous = latest;
    boolean newLease = !hasLease(attempt.lease());
    if (newLease) {
      leaveStoreQueue();
      stopWatching();
      parked = null;
      schedule.stopParking();
    }
    latest = attempt;
    earlyGrant = null; // The new attempt finds the keys, or they are released with the old lease.
    entry = attempt.queueing().joins() ? attempt : entry;
    schedule.onAttemptStarted();
    if (wakeUps != null) {
      wakeUps.onAttemptStarted();
    }
    if (watch) {
      subscription(attempt).subscribe(true);
    }
    attempt.start(timeout);
    if (newLease && previous != null) {
      previous.abandon(true); // Comes last, because it can release keys and reenter the queue.
    }
  }

  void park(AcquireCommand attempt) {
    parked = attempt;
    schedule.onParked();
    attempt.start(attempt.options().ttl());
  }

  /**
   * Handles the end of a parked attempt.
   *
   * @param refusal null after a grant or a failure, which may hide a grant
   */
  void onUnparked(AcquireCommand attempt, Grant.@Nullable Busy refusal) {
    if (attempt == parked) {
      parked = null;
      long now = queues.engine().now();
      schedule.onUnparked(now, refusal != null && mayPark(attempt, refusal));
      if (refusal == null) {
        schedule.attemptBy(now);
      }
    }
  }

  private boolean mayPark(AcquireCommand attempt, Grant.Busy refusal) {
    return entry != null
        && !queue.expectsTransfer()
        && HandOffPolicy.isInterchangeable(attempt.options(), waiter.options())
        && ParkingPolicy.allows(
            attempt.keys(), attempt.options(), refusal, queues.engine().commandTimeout());
  }

  void onGranted(AcquireCommand attempt) {
    if (attempt.isParked() && entry != null) {
      // If the key is lost at once, an attempt that follows the grant creates the entry again.
      attempt.lease().whenReleaseFindsLoss(entry::leaveStoreQueue);
    }
    if (attempt == entry || attempt.isParked()) {
      entry = null;
    }
  }

  /** Returns whether the place has moved up in the store's queue. */
  boolean onRefused(AcquireCommand attempt, Grant.Busy busy, long now) {
    long untilExpiry =
        busy.remaining()
            .map(remaining -> Nanos.sum(Math.max(0, Nanos.of(remaining)), EXPIRY_MARGIN))
            .orElse(Nanos.NEVER);
    wasRefused = true;
    entryConfirmed |= latest == entry;
    int ahead = latest == entry ? busy.ahead() : AttemptSchedule.NOT_QUEUED;
    schedule.allowParking(mayPark(attempt, busy));
    boolean movedUp = schedule.isMoveUp(ahead);
    schedule.onRefused(now, Math.min(untilExpiry, maxDelay(now)), ahead);
    return movedUp;
  }

  void onFailed(long now) {
    schedule.allowParking(false);
    schedule.onRefused(now, maxDelay(now), AttemptSchedule.NOT_QUEUED);
  }

  /** Polling keeps the entry alive. A plain attempt does not renew it, and so does not count. */
  private long maxDelay(long now) {
    if (entry == null) {
      return Nanos.NEVER;
    }
    long sinceRenewal = entry == latest ? 0 : now - entry.requestedAt();
    return sinceRenewal < POLL_INTERVAL ? POLL_INTERVAL - sinceRenewal : POLL_INTERVAL;
  }

  /** Subscribes to wake-ups once the store has found the keys busy. */
  void watch() {
    if (latest != null && wasRefused && !isInFlight()) {
      subscription(latest).subscribe(false);
    }
  }

  private WakeUpSubscription subscription(AcquireCommand attempt) {
    if (wakeUps == null) {
      wakeUps = new WakeUpSubscription(queues.engine(), this, attempt.lease().token());
    }
    return wakeUps;
  }

  private void stopWatching() {
    if (wakeUps != null) {
      wakeUps.cancel();
      wakeUps = null;
    }
  }

  void leaveStoreQueue() {
    AcquireCommand joined = entry;
    entry = null;
    entryConfirmed = false;
    if (joined != null) {
      joined.leaveStoreQueue();
    }
  }

  /** Gives up the entry, the attempt and the lease, which releases whatever it has acquired. */
  void close() {
    close(true);
  }

  /** Closes the place, but keeps a lease that has become a hold. */
  void close(boolean withLease) {
    AcquireCommand last = latest;
    latest = null;
    earlyGrant = null;
    parked = null;
    stopWatching();
    leaveStoreQueue();
    if (last != null) {
      last.abandon(withLease);
    }
  }
}
