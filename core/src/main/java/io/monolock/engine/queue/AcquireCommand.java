// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.lease.GrantTimes;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.runtime.DirectMono;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.Transfer;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/**
 * One attempt of a {@link Place} to get its keys: an acquisition, or a transfer from a local
 * holder. It keeps the lease informed and passes the outcome to the wait queue.
 */
final class AcquireCommand extends LeaseCommand<Grant> {

  private static final Logger LOG = LoggerFactory.getLogger(AcquireCommand.class);

  /** Stands for the empty result of a store that did not park the attempt. */
  private static final Grant.Busy NOT_PARKED =
      new Grant.Busy(Optional.empty(), Integer.MAX_VALUE, false);

  private final EngineContext engine;
  private final Place place;
  private final AcquireRequest request;
  private final QueueingPolicy.Choice queueing;
  private final LockStore store;
  private final @Nullable Turn turn;
  private final @Nullable LeaseCommand<Boolean> source;
  private final AttemptThrottle throttle;
  private final long throttleNumber;
  private final boolean wasFirst;
  private final long sliceStartedAt;
  private final long sequence;
  private final long requestedAt;

  private @Nullable LeaveCommand leave;

  /**
   * Creates an attempt with the options of the place's waiter. The grant may go to another waiter.
   *
   * @param source the release to transfer the keys from, or null for a plain acquisition
   * @param wasFirst whether the place is the first of its queue
   * @param sliceStartedAt the start of the time slice that a granted acquisition belongs to
   */
  AcquireCommand(
      WaitQueues queues,
      Place place,
      QueueingPolicy.Choice queueing,
      @Nullable LeaseCommand<Boolean> source,
      AttemptThrottle throttle,
      boolean wasFirst,
      long sliceStartedAt) {
    super(
        place.nextLease(),
        queueing.parked() ? Kind.PARKED : Kind.ACQUIRE,
        place.waiter().keys(),
        place.waiter().acquisition().context());
    this.engine = queues.engine();
    this.place = place;
    this.request = place.waiter();
    this.queueing = queueing;
    this.store = queueing.promoted() ? queues.fairView().store() : request.store();
    this.source = source;
    this.throttle = throttle;
    this.throttleNumber = queueing.parked() ? 0 : throttle.onAttemptStarted();
    this.wasFirst = wasFirst;
    this.sliceStartedAt = sliceStartedAt;
    this.sequence = queues.nextSequence();
    this.requestedAt = engine.now();
    long since = queueing.waitingSince();
    this.turn =
        queueing.joins()
            ? new Turn(
                Duration.ofNanos(requestedAt - since),
                place.isEntryConfirmed() && place.hasEntrySince(since))
            : null;
  }

  Place place() {
    return place;
  }

  AcquireRequest request() {
    return request;
  }

  LockOptions options() {
    return request.options();
  }

  QueueingPolicy.Choice queueing() {
    return queueing;
  }

  long requestedAt() {
    return requestedAt;
  }

  boolean isTransfer() {
    return source != null;
  }

  boolean isParked() {
    return queueing.parked();
  }

  boolean wasFirst() {
    return wasFirst;
  }

  /** Returns whether a grant that arrives now would already be past its deadline. */
  boolean isExpired() {
    return engine.now() >= Hold.deadline(requestedAt, options().ttl());
  }

  /** Returns whether the waiter would have been refused too. */
  boolean appliesTo(AcquireRequest waiter) {
    return waiter.wasQueuedBefore(sequence)
        && HandOffPolicy.isSameMode(options(), waiter.options());
  }

  /**
   * Returns whether a waiter may have the grant. It may inherit the turn of a waiter that has just
   * left, but not a repeated grant, which can be much older than its own arrival.
   */
  boolean canServe(AcquireRequest waiter, Grant.Granted grant) {
    return waiter == request
        || (HandOffPolicy.isInterchangeable(options(), waiter.options())
            && (grant.fresh()
                || !QueueingPolicy.isOrdered(options())
                || waiter.arrival() < request.arrival()));
  }

  void start(Duration timeout) {
    startTimeout(timeout);
    lease().submitAttempt(this, request.acquisition(), requestedAt);
  }

  /**
   * Gives up the attempt.
   *
   * @param withLease whether to give up the lease too, which releases whatever it has acquired
   */
  void abandon(boolean withLease) {
    boolean withdrawn = withdraw();
    if (withdrawn) {
      throttle.acknowledge(throttleNumber, false);
    }
    if (withLease) {
      if (request.isBoundToToken()) {
        request.onAttemptAbandoned();
      }
      lease().removeRequester(place.queue());
    }
    if (withdrawn && source != null) {
      // This makes the release fall back to a plain release command.
      source.fail(
          new StoreFailure(
              StoreProblem.Reason.UNAVAILABLE,
              true,
              "the next waiter left before the transfer",
              null));
    }
  }

  /** Removes the entry that this attempt has, or may still create, in the store's queue. */
  void leaveStoreQueue() {
    if (turn != null && leave == null) {
      leave = new LeaveCommand(lease(), keys(), currentContext());
      leave.startTimeout();
      lease().submit(leave);
    }
  }

  @Override
  protected Duration gracePeriod() {
    return options().ttl();
  }

  /**
   * A late grant to a generated token is never delivered once a release has started, and is simply
   * released again. A caller-supplied token may still be waiting for that grant, and would then get
   * a lock whose keys the overtaking release has deleted.
   */
  @Override
  protected boolean mayBeOvertaken() {
    return isOverdue() && !request.isBoundToToken();
  }

  @Override
  protected Mono<Grant> call() {
    if (source != null) {
      return transferFrom(source);
    }
    String token = lease().token();
    LockOptions options = options();
    if (isParked()) {
      return store
          .park(keys(), token, options.metadata(), options.ttl(), options.fenced())
          .defaultIfEmpty(NOT_PARKED);
    }
    return turn == null
        ? store.acquire(keys(), token, options.metadata(), options.ttl(), options.fenced())
        : store.acquire(keys(), token, options.metadata(), options.ttl(), options.fenced(), turn);
  }

  /** Splits the response of a transfer between the release and this attempt. */
  private Mono<Grant> transferFrom(LeaseCommand<Boolean> release) {
    return new DirectMono<>(
        subscriber -> {
          try {
            transfer(release.lease().token())
                .single()
                .doOnNext(transfer -> release.onNext(transfer.released()))
                .doOnError(release::onError)
                .map(Transfer::grant)
                .subscribe(subscriber);
          } catch (Throwable e) {
            release.onError(e);
            throw e;
          }
        });
  }

  private Mono<Transfer> transfer(String from) {
    String to = lease().token();
    LockOptions options = options();
    return turn == null
        ? store.transfer(keys(), from, to, options.metadata(), options.ttl(), options.fenced())
        : store.transfer(
            keys(), from, to, options.metadata(), options.ttl(), options.fenced(), turn);
  }

  @Override
  protected void onResponse(Grant response) {
    WaitQueue queue = place.queue();
    if (isParked()) {
      place.onUnparked(this, response instanceof Grant.Busy busy ? busy : null);
    } else {
      throttle.acknowledge(throttleNumber, true);
    }
    if (response instanceof Grant.Busy && isParked()) {
      queue.advance(); // Waiters learn only of the refusals of ordinary attempts.
    } else if (response instanceof Grant.Busy busy) {
      if (!place.hasLease(lease())) {
        leaveStoreQueue(); // This late refusal has created an entry that no waiter needs.
      }
      queue.onRefused(this, busy);
    } else if (response instanceof Grant.Granted grant) {
      if (leave != null) {
        boolean unused = leave.withdraw(); // The grant has removed the entry.
      }
      // If a caller has had the token, a parked attempt reports that caller's grant, not a new one.
      if (!lease().onGranted(keys(), grant.fresh() && !isParked(), grantTimes(grant))) {
        queue.repeat(this, true); // A pending release of the same token is about to undo the grant.
      } else {
        offer(grant);
      }
    }
  }

  void offer(Grant.Granted grant) {
    if (!place.queue().onGranted(this, grant)) {
      lease().onGrantUnused(place.queue(), request.acquisition(), request.isDelivered());
    }
  }

  @Override
  protected void onFailure(StoreFailure failure) {
    if (isParked()) {
      place.onUnparked(this, null);
      place.queue().advance();
    } else {
      throttle.acknowledge(throttleNumber, Failures.isErrorReply(failure));
      place.queue().onFailure(this, failure);
    }
  }

  /** A transfer continues the time slice, except for permits, which the store keeps fair. */
  private GrantTimes grantTimes(Grant.Granted grant) {
    Lease previous = source != null && lease().isExclusive() ? source.lease() : null;
    boolean othersQueued = grant.awaited() || !grant.fresh(); // A repeated grant does not tell.
    return new GrantTimes(
        requestedAt,
        previous != null ? previous.sliceStartedAt() : Math.min(sliceStartedAt, engine.now()),
        othersQueued ? Nanos.PAST : requestedAt,
        previous != null
            ? previous.wasQueued()
            : queueing.promoted() && queueing.joins() && place.queue().isContended());
  }

  /** Not retried, because an entry in the store's queue expires after a few seconds anyway. */
  private final class LeaveCommand extends LeaseCommand<Boolean> {

    LeaveCommand(Lease lease, LockKeys keys, Context context) {
      super(lease, Kind.LEAVE_QUEUE, keys, context);
    }

    @Override
    protected Mono<Boolean> call() {
      return store.leave(keys(), lease().token()).thenReturn(true);
    }

    @Override
    protected void onResponse(Boolean done) {}

    @Override
    protected void onFailure(StoreFailure failure) {
      engine
          .lock()
          .afterUnlock(
              () -> LOG.debug("Could not leave the store's queue for {}", keys(), failure));
    }
  }
}
