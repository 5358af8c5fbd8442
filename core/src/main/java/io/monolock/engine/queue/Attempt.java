// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.runtime.AcquisitionLog.Response;
import io.monolock.engine.runtime.DirectMono;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.store.Transfer;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** One attempt to get the keys of a queue: an acquisition, or a transfer from a local holder. */
final class Attempt extends LeaseCommand<Grant> {

  /**
   * How to send one attempt.
   *
   * @param promoted whether a default lock uses the store's {@link FairView}
   * @param joins whether a refusal creates or keeps an entry in the store's queue
   * @param waitingSince the time that determines the position of the entry
   * @param subscribesFirst whether to subscribe to wake-ups before the attempt, which saves
   *     repeating it once the subscription is active
   * @param heldSince when the locker got the keys, if this attempt continues an earlier possession;
   *     otherwise {@link RecentSlices#NEW}
   */
  record Plan(
      boolean promoted, boolean joins, long waitingSince, boolean subscribesFirst, long heldSince) {

    static final Plan PLAIN = new Plan(false, false, 0);

    Plan(boolean promoted, boolean joins, long waitingSince) {
      this(promoted, joins, waitingSince, false, RecentSlices.NEW);
    }
  }

  private static final Logger LOG = LoggerFactory.getLogger(Attempt.class);

  /** Stands for the empty result of a store that did not park the attempt. */
  private static final Grant.Busy NOT_PARKED =
      new Grant.Busy(Optional.empty(), Integer.MAX_VALUE, false);

  private final EngineContext engine;
  private final WaitQueue queue;
  private final Place place;
  private final Waiter waiter;
  private final Plan plan;
  private final boolean parked;
  private final LockStore store;

  private final AcquireRequest request;

  private final @Nullable LeaseCommand<Boolean> source;
  private final AttemptThrottle throttle;

  /** Null for a parked attempt, which the throttle does not count. */
  private final AttemptThrottle.@Nullable Sent counted;

  private final boolean wasFirst;
  private final long sequence;
  private final long ownLeasesMark;
  private final long requestedAt;

  /** The store's node for the keys, once the attempt is sent. Written without the engine lock. */
  private volatile String node = "";

  private boolean isLimitedByTtl;
  private boolean hasFailed;
  private @Nullable LeaveCommand leave;

  /**
   * Creates an attempt with the options of the place's waiter. The grant may go to another waiter.
   *
   * @param parked whether the store holds the attempt back until the next release
   * @param source the release to transfer the keys from, or null for a plain acquisition
   */
  Attempt(
      Place place, Lease lease, Plan plan, boolean parked, @Nullable LeaseCommand<Boolean> source) {
    super(
        lease,
        parked ? Kind.PARKED : Kind.ACQUIRE,
        place.waiter().keys(),
        place.waiter().acquisition().context());
    WaitQueues queues = place.queue().queues();
    this.engine = queues.engine();
    this.queue = place.queue();
    this.place = place;
    this.waiter = place.waiter();
    this.plan = plan;
    this.parked = parked;
    this.store = plan.promoted() ? queues.fairView().store() : waiter.call().store();
    this.request =
        new AcquireRequest(
            keys(),
            lease.token(),
            waiter.options().metadata(),
            waiter.options().initialTtl(),
            waiter.options().fenced(),
            plan.joins() ? place.turnSince(plan.waitingSince()) : null,
            !waiter.call().isSingleAttempt());
    this.source = source;
    this.throttle = queue.throttle();
    this.counted = parked ? null : throttle.onAttemptStarted();
    this.wasFirst = place.isFirst();
    this.sequence = queues.nextSequence();
    this.ownLeasesMark = queues.leases().ownLeases().mark();
    this.requestedAt = engine.now();
  }

  Waiter waiter() {
    return waiter;
  }

  LockOptions options() {
    return waiter.options();
  }

  Plan plan() {
    return plan;
  }

  long requestedAt() {
    return requestedAt;
  }

  String node() {
    return node;
  }

  long ownLeasesMark() {
    return ownLeasesMark;
  }

  boolean isTransfer() {
    return source != null;
  }

  /** Returns the lease from which a transfer takes the keys. */
  @Nullable Lease sourceLease() {
    return source == null ? null : source.lease();
  }

  boolean isParked() {
    return parked;
  }

  /** Returns whether the attempt was for the first place of its queue. */
  boolean wasFirst() {
    return wasFirst;
  }

  /** Returns whether a grant that arrives now would already be past its deadline. */
  boolean isExpired() {
    return engine.now() >= Hold.deadline(requestedAt, options().initialTtl());
  }

  /**
   * Returns whether the next attempt will probably get the reply that this one has missed. An idle
   * connection may have been reset, or connecting may have used up a short TTL.
   *
   * @param failingSince when the first attempt that has failed since the last response was
   *     requested
   */
  boolean mayRecover(long failingSince) {
    return isExpired()
        ? engine.now() - failingSince < Nanos.of(engine.commandTimeout())
        : failingSince == requestedAt && !isOverdue();
  }

  /** Returns whether another waiter would have been refused too. */
  boolean appliesTo(Waiter other) {
    return other.wasQueuedBefore(sequence) && Compatibility.isSameMode(options(), other.options());
  }

  /**
   * Returns whether a waiter may have the grant. It may inherit the turn of a waiter that has just
   * left. In FIFO order it may not have a repeated grant, which can be much older than its arrival.
   */
  boolean canServe(Waiter recipient, Grant.Granted grant, boolean isFifo) {
    return recipient == waiter
        || (Compatibility.isInterchangeable(options(), recipient.options())
            && (grant.fresh() || !isFifo || recipient.arrival() < waiter.arrival()));
  }

  void start(Duration timeout) {
    isLimitedByTtl = timeout.compareTo(engine.commandTimeout()) < 0;
    startTimeout(timeout);
    lease().submitAttempt(this, waiter.acquisition(), requestedAt);
  }

  /** Leaves a grant that no waiter takes to the lease's cleanup. */
  void onGrantUnused() {
    lease().onGrantUnused(this, queue, waiter.acquisition(), waiter.call().isDelivered());
  }

  /**
   * Gives up the attempt.
   *
   * @param withLease whether to give up the lease too, which releases whatever it has acquired
   */
  void abandon(boolean withLease) {
    boolean withdrawn = withdraw();
    if (withdrawn && counted != null) {
      throttle.onWithdrawn(counted);
    }
    if (withLease) {
      if (waiter.isBoundToToken()) {
        waiter.call().onAttemptAbandoned(waiter);
      }
      lease().removeRequester(queue);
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
    if (plan.joins() && leave == null) {
      leave = new LeaveCommand(lease(), keys(), currentContext());
      leave.startTimeout();
      lease().submit(leave);
    }
  }

  @Override
  protected StoreFailure timeoutFailure() {
    return isLimitedByTtl ? ttlFailure() : super.timeoutFailure();
  }

  StoreFailure ttlFailure() {
    return Failures.noReplyWithin("ttl", options().initialTtl());
  }

  @Override
  protected Duration gracePeriod() {
    return options().initialTtl();
  }

  /**
   * A late grant to a generated token is never delivered once a release has started, and is simply
   * released again. A caller-supplied token may still be waiting for that grant, and would then get
   * a lock whose keys the overtaking release has deleted.
   */
  @Override
  protected boolean mayBeOvertaken() {
    return isOverdue() && !waiter.isBoundToToken();
  }

  @Override
  protected Mono<Grant> call() {
    node = store.nodeOf(keys());
    if (source != null) {
      return transferFrom(source);
    }
    return parked ? store.park(request).defaultIfEmpty(NOT_PARKED) : store.acquire(request);
  }

  /** A store learns its topology with the first call. */
  @Override
  protected void beforeFailure() {
    if (node.isEmpty()) {
      node = store.nodeOf(keys());
    }
  }

  /** Splits the response of a transfer between the release and this attempt. */
  private Mono<Grant> transferFrom(LeaseCommand<Boolean> release) {
    return new DirectMono<>(
        subscriber -> {
          try {
            store
                .transfer(release.lease().token(), request)
                .single()
                .doOnNext(transfer -> release.onNext(transfer.released()))
                .doOnError(release::onError)
                .flatMapMany(Transfer::grant)
                .subscribe(subscriber);
          } catch (Throwable e) {
            release.onError(e);
            throw e;
          }
        });
  }

  @Override
  protected void onResponse(Grant response) {
    if (counted != null) {
      throttle.onResponse(counted);
      if (!hasFailed && !isExpired()) {
        engine.acquisitionLog().onResponse(node, kindOf(response));
      }
    }
    if (leave != null && response instanceof Grant.Granted) {
      boolean unused = leave.withdraw(); // The grant has removed the entry.
    }
    place.onResponse(this, response);
  }

  private Response kindOf(Grant response) {
    if (response instanceof Grant.Busy) {
      return Response.REFUSAL;
    }
    return isTransfer() || place.wasRefused() ? Response.GRANT_TO_WAITER : Response.GRANT;
  }

  @Override
  protected void onFailure(StoreFailure failure) {
    hasFailed = true;
    if (counted != null) {
      throttle.onFailure(counted, Failures.isErrorReply(failure));
    }
    place.onFailure(this, failure);
  }

  @Override
  protected void afterStoreFailure(StoreFailure failure) {
    if (failure.isAfterFreshGrant()) {
      lease().onGrantWithheld(this);
    }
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
