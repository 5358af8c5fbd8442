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
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/**
 * One attempt of a {@link WaitQueue} to get its keys: an acquisition, or a transfer from a local
 * holder. It keeps the lease informed and passes the outcome to the queue.
 */
final class AcquireCommand extends LeaseCommand<Grant> {

  /** Receives the outcome of an attempt. */
  interface Handler {

    /** Called before each of the other methods, and if the attempt is withdrawn unsent. */
    default void onAnyOutcome(boolean reachedStore) {}

    /** Returns whether the queue took the grant. */
    boolean onGranted(AcquireCommand attempt, OptionalLong fencingToken);

    void onRefused(AcquireCommand attempt, Grant.Busy busy);

    void onFailure(AcquireCommand attempt, StoreFailure failure);

    /** Handles a grant that a pending release of the same token is about to undo. */
    void onGrantRevoked(AcquireCommand attempt);
  }

  private static final Logger LOG = LoggerFactory.getLogger(AcquireCommand.class);

  private final EngineContext engine;
  private final WaitQueue queue;
  private final Handler handler;
  private final AcquireRequest request;
  private final LockStore store;
  private final @Nullable Turn turn;
  private final @Nullable LeaseCommand<Boolean> source;
  private final long requestedAt;

  private boolean othersQueued;
  private boolean leftStoreQueue;

  /**
   * Creates an attempt.
   *
   * @param request supplies the options, although the grant may go to another waiter
   * @param turn non-null to take or keep an entry in the store's queue if the keys are busy
   * @param source the release to transfer the keys from, or null for a plain acquisition
   */
  AcquireCommand(
      EngineContext engine,
      WaitQueue queue,
      Handler handler,
      Lease lease,
      AcquireRequest request,
      LockStore store,
      @Nullable Turn turn,
      @Nullable LeaseCommand<Boolean> source) {
    super(lease, Kind.ACQUIRE, request.keys(), request.acquisition().context());
    this.engine = engine;
    this.queue = queue;
    this.handler = handler;
    this.request = request;
    this.store = store;
    this.turn = turn;
    this.source = source;
    this.requestedAt = engine.now();
  }

  AcquireRequest request() {
    return request;
  }

  LockOptions options() {
    return request.options();
  }

  long requestedAt() {
    return requestedAt;
  }

  boolean isTransfer() {
    return source != null;
  }

  boolean joinsStoreQueue() {
    return turn != null;
  }

  boolean hasLeftStoreQueue() {
    return leftStoreQueue;
  }

  /** Returns whether this is a fair attempt on behalf of a writer that did not ask for fairness. */
  boolean isPromoted() {
    return store != request.store();
  }

  /** Returns whether the store's queue may have had other waiters at the time of the grant. */
  boolean othersQueued() {
    return othersQueued;
  }

  /** Returns whether a grant that arrives now would already be past its deadline. */
  boolean isExpired() {
    return engine.now() >= Hold.deadline(requestedAt, options().ttl());
  }

  void start(Duration timeout) {
    startTimeout(timeout);
    lease().submitAttempt(this, request.acquisition(), requestedAt);
  }

  /** Gives up the attempt and its lease. The lease releases whatever the attempt has acquired. */
  void abandon() {
    boolean withdrawn = withdraw();
    if (withdrawn) {
      handler.onAnyOutcome(false);
    }
    leaveStoreQueue();
    lease().removeRequester(queue);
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
    if (joinsStoreQueue()) {
      leftStoreQueue = true;
      LeaveCommand command = new LeaveCommand(lease(), keys(), currentContext());
      command.startTimeout();
      lease().submit(command);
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
    return isOverdue() && request.token() == null;
  }

  @Override
  protected Mono<Grant> call() {
    if (source != null) {
      return transferFrom(source);
    }
    String token = lease().token();
    LockOptions options = options();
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
    handler.onAnyOutcome(true);
    if (response instanceof Grant.Busy busy) {
      handler.onRefused(this, busy);
    } else if (response instanceof Grant.Granted grant) {
      othersQueued = grant.awaited() || !grant.fresh(); // A repeated grant does not report waiters.
      if (!lease().onGranted(keys(), grant.fresh(), grantTimes())) {
        handler.onGrantRevoked(this);
      } else if (!handler.onGranted(this, grant.fencingToken())) {
        lease().onGrantUnused(queue, request.acquisition(), request.isDelivered());
      }
    }
  }

  @Override
  protected void onFailure(StoreFailure failure) {
    handler.onAnyOutcome(Failures.isErrorReply(failure));
    handler.onFailure(this, failure);
  }

  /** A transfer continues the time slice, except for permits, which the store keeps fair. */
  private GrantTimes grantTimes() {
    long sliceStartedAt =
        source != null && lease().isExclusive() ? source.lease().sliceStartedAt() : engine.now();
    return new GrantTimes(requestedAt, sliceStartedAt, othersQueued ? Nanos.PAST : requestedAt);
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
