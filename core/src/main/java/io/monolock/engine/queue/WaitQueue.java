// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.multikey.OverlapArbiter;
import io.monolock.engine.multikey.OverlappingQueue;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The local waiters for one key set, in FIFO order.
 *
 * <p>Only the waiters at the front have a {@link Place} and talk to the store, so its load does not
 * depend on the number of waiters. A grant to any place serves the head, unless it is for the token
 * of a particular waiter. A refusal applies to all waiters of the same mode that were queued when
 * it was sent.
 *
 * <p>Events only record what has happened and then call {@link #advance}, which derives from the
 * queue's state what must be in flight or scheduled. What differs by lock type is decided by each
 * waiter's {@link WaitStrategy}, and what happens when a local holder releases by {@link
 * LocalHandOff}.
 *
 * <p>A single attempt and a request with a caller-supplied token each get a private queue. A queue
 * is retired when it has neither waiters nor a local holder.
 */
final class WaitQueue implements Place.Listener, AttemptThrottle.Deferrable, OverlappingQueue {

  /**
   * How long an attempt that is unlikely to succeed can wait: one that only creates or moves an
   * entry in the store's queue, or that a local holder's release will probably make unnecessary.
   */
  private static final long SHORT_DELAY = MILLISECONDS.toNanos(10);

  private final EngineContext engine;
  private final OverlapArbiter arbiter;
  private final Consumer<WaitQueue> onRetired;
  private final QueueState state;
  private final WaiterList waiters;
  private final WaitStrategies strategies;
  private final Places places;
  private final LocalHandOff handOff;
  private final ConnectionRetry connectionRetry;

  /** The latest head that has had an attempt or a refusal. */
  private @Nullable Waiter attendedHead;

  /** The latest attempt for a head, if it was unsuccessful. */
  private @Nullable AcquireCommand refusal;

  private boolean retired;
  private TimerWheel.@Nullable Timeout attemptTimer;

  WaitQueue(QueueContext context, Waiter first, Consumer<WaitQueue> onRetired) {
    TimeSlice timeSlice = new TimeSlice(context.turn());
    this.engine = context.engine();
    this.arbiter = context.arbiter();
    this.onRetired = onRetired;
    this.state = new QueueState(context, this, first);
    this.waiters = new WaiterList(engine.timers());
    this.strategies = new WaitStrategies(state, timeSlice);
    this.places = new Places(waiters, state, strategies, this);
    this.handOff = new LocalHandOff(state, timeSlice);
    this.connectionRetry = new ConnectionRetry(state);
  }

  QueueState state() {
    return state;
  }

  /** Returns whether an attempt is in flight, or delayed by other attempts in flight. */
  boolean isAwaitingStore() {
    return (!places.isEmpty() && places.first().isInFlight()) || state.throttle().isDeferred(this);
  }

  // Joining and leaving

  void add(Waiter waiter) {
    Waiter head = waiters.head();
    boolean mayBeServedAtOnce =
        head == null
            ? !state.isHeldLocally()
            : state.mayHaveRoom()
                && Compatibility.mayHoldTogether(waiter.options(), head.options());
    waiters.add(waiter);
    if (!mayBeServedAtOnce) {
      waiter.startWaiting();
    }
    if (!state.isSingleAttempt()) {
      arbiter.onWaiterAdded(this);
    }
    advance();
  }

  /** Removes a waiter that has failed or was cancelled. */
  void remove(Waiter waiter) {
    boolean wasHead = waiter == waiters.head();
    waiters.remove(waiter);
    if (wasHead) {
      attendedHead = null;
      arbiter.onHeadChanged(this);
    }
    advance();
  }

  // The one routine that schedules and sends attempts

  /** Brings places, attempts and the timer in line with the state. Safe to call at any time. */
  @Override
  public void advance() {
    for (List<Place> surplus = places.assign(); !surplus.isEmpty(); surplus = places.assign()) {
      surplus.forEach(Place::close); // Can release keys, and so reenter this queue.
    }
    Waiter head = waiters.head();
    if (head == null) {
      engine.timers().cancel(attemptTimer);
      if (!retired && !state.isHeldLocally()) {
        retired = true;
        onRetired.accept(this);
      }
      return;
    }
    Place granted = places.withDueGrant(head, engine.now());
    if (granted != null) {
      Place.EarlyGrant early = granted.takeEarlyGrant();
      offer(granted, early.attempt(), early.grant()); // Advances the queue again.
    } else if (!engine.isClosed()) {
      long now = engine.now();
      scheduleAttempts(head, now);
      if (sendDueAttempts(head, now)) {
        if (state.isContended()) {
          places.all().forEach(Place::watch);
        }
        setAttemptTimer();
      }
    }
  }

  private void scheduleAttempts(Waiter head, long now) {
    Place first = places.first();
    if (head != attendedHead && !first.isInFlight()) {
      attendedHead = head;
      if (refusalApplies(head)) {
        head.inheritRefusal();
      } else if (handOff.isExpected() || (refusal == null && first.isWokenInTurn())) {
        first.schedule().attemptBy(handOff.needsEntryNow(first) ? now : now + SHORT_DELAY);
      } else {
        first.schedule().onNewHead(now);
      }
      handOff.onHeadAttended();
    }
    if (waiters.size() > 1) {
      // Polling protects later waiters from the head's retry spec.
      first.schedule().attemptBy(now + AttemptSchedule.POLL_INTERVAL);
    }
    for (Place place : places.all()) {
      if (state.mayHaveRoom() && !place.hasAttempted()) {
        place.schedule().attemptBy(now);
      } else if (place.lacksEntry()) {
        place
            .schedule()
            .attemptBy(
                strategies.of(head).needsEntriesAtOnce() && !place.hasAttempted()
                    ? now
                    : now + SHORT_DELAY);
      }
    }
  }

  /** Returns false if the throttle holds the queue back, and will advance it later. */
  private boolean sendDueAttempts(Waiter head, long now) {
    long deferredUntil = deferToOverlappingQueues(head, now);
    if (deferredUntil > now) {
      places.all().forEach(place -> place.schedule().postponeUntil(deferredUntil));
      return true;
    }
    for (Place place = places.firstDue(now); place != null; place = places.firstDue(now)) {
      AttemptThrottle throttle = state.throttle();
      if ((!state.isSingleAttempt() || state.isContended()) && !throttle.admitOrDefer(this)) {
        if (throttle.isStoreUnreachable()) {
          head.startWaiting();
        }
        return false;
      }
      if (!place.schedule().isUncounted()) {
        place.waiter().countAttempt();
      }
      startAttempt(place, null);
    }
    for (Place place : places.all()) {
      place.parkIfDue(now);
    }
    return true;
  }

  private void startAttempt(Place place, @Nullable LeaseCommand<Boolean> source) {
    // The store replaces a silent connection only after a full command timeout.
    Duration timeout =
        connectionRetry.isAvailable() ? engine.commandTimeout() : place.waiter().options().ttl();
    places.attempt(place, source, timeout);
  }

  private void setAttemptTimer() {
    long time = places.nextAttemptAt();
    if (time != Nanos.NEVER && (attemptTimer == null || !attemptTimer.isDueBy(time))) {
      engine.timers().cancel(attemptTimer);
      attemptTimer = engine.timers().at(time, this::advance);
    }
  }

  private boolean refusalApplies(Waiter waiter) {
    return refusal != null && refusal.appliesTo(waiter);
  }

  // Reasons to attempt

  void onRetryDue(Waiter waiter) {
    if (waiter == waiters.head()) {
      places.first().schedule().onRetryDue(engine.now());
      advance();
    }
  }

  @Override
  public void onWakeUp(Place place, boolean initial) {
    state.onNotified();
    if (!initial) {
      strategies.onChangeNotified();
    }
    place.schedule().onWakeUp(engine.now(), initial);
    advance();
  }

  /** Handles the end of a lease on exactly this queue's keys. */
  void onKeysFreed(@Nullable Lease owner) {
    handOff.onKeysFreed(owner);
    if (owner == null || owner.isExclusive()) {
      attemptNow();
    } else if (!places.isEmpty() && !places.first().isTransferring()) {
      // Only a hint, because other holders may remain.
      places.first().schedule().onWakeUp(engine.now(), false);
      advance();
    }
  }

  @Override
  public void attemptNow() {
    if (!places.isEmpty()) {
      places.first().schedule().attemptBy(engine.now());
    }
    advance();
  }

  // Grants

  @Override
  public void onGranted(Place place, AcquireCommand attempt, Grant.Granted grant) {
    // If a caller has had the token, a parked attempt reports that caller's grant, not a new one.
    boolean fresh = grant.fresh() && !attempt.isParked();
    if (attempt.lease().onGranted(keys(), fresh, handOff.timesOf(attempt, grant))) {
      offer(place, attempt, grant);
    } else {
      repeat(place, attempt, true); // A pending release of the token is about to undo the grant.
    }
  }

  private void offer(Place place, AcquireCommand attempt, Grant.Granted grant) {
    if (!place.hasLease(attempt.lease())) {
      attempt.onGrantUnused();
      return;
    }
    if (attempt.isExpired()) {
      reportFailure(place, attempt, Failures.timeout(engine.commandTimeout()));
      attempt.onGrantUnused();
      return;
    }
    Waiter head = requireNonNull(waiters.head());
    Waiter recipient = recipientOf(place, attempt, head);
    if (attempt.canServe(recipient, grant, strategies.of(attempt.waiter()).isFifo())) {
      endPlace(place, attempt);
      serve(recipient, attempt, grant);
      advance();
      place.close(false);
    } else if (places.shouldKeepGrant(place, attempt, head)) {
      long until = engine.now() + SHORT_DELAY;
      place.keepEarlyGrant(attempt, grant, until);
      engine.timers().at(until, this::advance);
    } else {
      endPlace(place, attempt);
      transferToHead(place, attempt);
    }
  }

  private Waiter recipientOf(Place place, AcquireCommand attempt, Waiter head) {
    Waiter requester = attempt.waiter();
    if (requester.isBoundToToken() && waiters.contains(requester)) {
      return requester;
    }
    return strategies.of(head).competesWithOwnType() ? head : place.waiter();
  }

  /** Removes the place of a granted attempt. The caller must close it. */
  private void endPlace(Place place, AcquireCommand attempt) {
    place.onGranted(attempt);
    places.remove(place);
    state.onGranted(attempt.lease(), attempt.isTransfer(), place.wasRefused());
    strategies.of(attempt.waiter()).onGranted(attempt.queueing(), place.wasRefused());
    strategies.onTurnTaken();
    handOff.onGranted(attempt);
    refusal = null;
    attendedHead = null;
  }

  private void serve(Waiter waiter, AcquireCommand attempt, Grant.Granted grant) {
    Lease lease = attempt.lease();
    dequeue(waiter, lease, attempt.isTransfer() && !grant.awaited());
    boolean reentered = state.token() != null && lease.holdsAny(keys());
    Hold hold =
        lease.startHold(state, waiter.acquisition(), grant.fencingToken(), attempt.requestedAt());
    if (reentered) {
      arbiter.onHeadChanged(this); // Reentering overtakes no one.
    } else {
      arbiter.onGranted(this, waiter.arrival(), hold);
    }
    waiter.onGranted(hold);
  }

  private void dequeue(Waiter waiter, Lease lease, boolean passedOn) {
    waiters.remove(waiter);
    refusal = null;
    state.onMoved();
    handOff.onServed(waiter, lease, waiters.head(), passedOn);
  }

  /** Releases a grant that no waiter can use, which transfers the keys with the head's options. */
  private void transferToHead(Place granted, AcquireCommand attempt) {
    Lease lease = attempt.lease();
    if (lease.isExclusive()) {
      state.setLocalHolder(lease);
    } else if (!places.isEmpty()) {
      // If the store has the head behind this place, it would refuse the transfer every time.
      places.first().restateEntry(waiters.contains(attempt.waiter()));
    }
    advance();
    granted.close();
  }

  // Refusals and failures

  @Override
  public void onRefused(Place place, AcquireCommand attempt, Grant.Busy busy) {
    Duration holderTtl = busy.remaining().orElse(null);
    state.onBusy(holderTtl);
    if (place.awaits(attempt)) {
      if (place.onRefused(attempt, busy, engine.now())) {
        state.onMoved();
      }
      onUnsuccessful(place, attempt, busy, head -> head.onRefused(holderTtl));
    }
    advance();
  }

  @Override
  public void onFailure(Place place, AcquireCommand attempt, StoreFailure failure) {
    if (failure.isTransient() && !Failures.isErrorReply(failure)) {
      if (connectionRetry.tryRetry(failure)) {
        repeat(place, attempt, true);
      } else {
        reportFailure(place, attempt, connectionRetry.toReport(failure));
      }
    } else if (strategies
        .of(attempt.waiter())
        .onRejected(attempt.queueing(), failure.isTransient())) {
      if (!failure.isTransient()) {
        place.leaveStoreQueue();
      }
      repeat(place, attempt, false);
    } else if (Failures.isUnknownReply(failure)
        && attempt.waiter().call().waitsForStore()
        && (!place.awaits(attempt) || place.tryRepeatAfterUnknownReply(engine.now()))) {
      state.onFailure(failure);
      advance();
    } else {
      reportFailure(place, attempt, failure);
    }
  }

  /**
   * Sends an attempt again without telling a waiter about its outcome.
   *
   * @param counted whether the repetition counts as another attempt of the waiter
   */
  private void repeat(Place place, AcquireCommand attempt, boolean counted) {
    if (place.awaits(attempt)) {
      place.schedule().restart(engine.now(), counted);
      advance();
    }
  }

  private void reportFailure(Place place, AcquireCommand attempt, StoreFailure failure) {
    state.onFailure(failure);
    if (place.awaits(attempt)) {
      place.onFailed(engine.now());
      onUnsuccessful(
          place,
          attempt,
          null,
          failure.isTransient() ? head -> head.onStoreFailure(failure) : null);
    }
    if (!failure.isTransient()) {
      attempt.waiter().onStoreFailure(failure); // Only this one, as its options may be the cause.
    }
    advance();
  }

  /**
   * Records the end of an attempt that its place was waiting for.
   *
   * @param busy null after a failure
   * @param report tells the head, if the outcome applies to it; null if it applies to no other
   *     waiter
   */
  private void onUnsuccessful(
      Place place,
      AcquireCommand attempt,
      Grant.@Nullable Busy busy,
      @Nullable Consumer<Waiter> report) {
    Waiter head = requireNonNull(waiters.head());
    WaitStrategy strategy = strategies.of(attempt.waiter());
    long requestedAt = attempt.requestedAt();
    place.schedule().attemptBy(strategy.onUnsuccessful(attempt.queueing(), requestedAt, busy));
    state.onUnsuccessful();
    waiters.markWaiting();
    // With a single key, it is clear which key is busy, and all overlapping queues need it.
    arbiter.onRefused(this, requestedAt, state.lastResponse().isBusy() && keys().size() == 1);
    if (attempt.wasFirst()) {
      refusal = report == null ? null : attempt;
      attendedHead = refusalApplies(head) ? head : null;
      if (report != null && attendedHead != null) {
        report.accept(head);
      }
    }
  }

  // Taking over from a local holder

  /** See {@link io.monolock.engine.lease.LeaseListener#canHandOff}. */
  boolean canHandOff(Hold released) {
    Waiter head = waiters.head();
    return head != null
        && handOff.mayReuse(released, head, strategies.of(head))
        && !yieldToStarvingWaiter(head);
  }

  /** Gives the lease of a released hold to the head, without a store command. */
  void handOff(Hold released) {
    Waiter head = requireNonNull(waiters.head());
    Place unneeded = places.first();
    places.remove(unneeded);
    strategies.onTurnTaken();
    dequeue(head, released.lease(), true);
    Hold hold = released.handOffTo(head.acquisition());
    arbiter.onGranted(this, head.arrival(), hold);
    head.onGranted(hold);
    advance();
    unneeded.close();
  }

  /** See {@link io.monolock.engine.lease.LeaseListener#tryTransfer}. */
  boolean tryTransfer(LeaseCommand<Boolean> release) {
    Waiter head = waiters.head();
    if (head == null || yieldToStarvingWaiter(head)) {
      return false;
    }
    Lease from = release.lease();
    WaitStrategy strategy = strategies.of(head);
    LocalHandOff.Decision decision = handOff.decideOnRelease(from, head, strategy, places.first());
    if (decision == LocalHandOff.Decision.TRANSFER) {
      startAttempt(places.transferRecipient(from, head), release);
      advance();
    } else if (decision == LocalHandOff.Decision.YIELD) {
      long until = handOff.startYielding(from);
      strategies.onTurnTaken();
      if (!strategy.isFifo()) {
        places.first().leaveStoreQueue();
      }
      places.first().schedule().yieldUntil(until);
      advance();
    }
    return decision == LocalHandOff.Decision.TRANSFER;
  }

  // Other queues for some of the same keys

  /**
   * Returns until when to leave the keys to other local queues. Unless an older waiter is starving,
   * this never delays a first attempt or one that keeps an entry in the store's queue alive.
   */
  private long deferToOverlappingQueues(Waiter head, long now) {
    if (yieldToStarvingWaiter(head)) {
      return now + AttemptSchedule.POLL_INTERVAL;
    }
    boolean retryIsDue = places.first().schedule().isDue(now) && refusalApplies(head);
    return retryIsDue && !state.isSingleAttempt() && !headNeedsEntry()
        ? arbiter.requestAttempt(this, head.isBackingOff(), now)
        : Nanos.PAST;
  }

  /** A token may always reenter, because the starving waiter is waiting for that very token. */
  private boolean yieldToStarvingWaiter(Waiter head) {
    if (!arbiter.isBehindStarvingWaiter(this)
        || state.context().leases().holdsAny(token(), keys())) {
      return false;
    }
    head.startWaiting();
    arbiter.standBy(this);
    return true;
  }

  @Override
  public LockKeys keys() {
    return state.keys();
  }

  @Override
  public @Nullable String token() {
    return state.token();
  }

  @Override
  public long headArrival() {
    Waiter head = waiters.head();
    return head == null ? NO_HEAD : head.arrival();
  }

  @Override
  public @Nullable LockOptions headOptions() {
    Waiter head = waiters.head();
    return head == null ? null : head.options();
  }

  @Override
  public boolean headNeedsEntry() {
    Waiter head = waiters.head();
    return head != null && strategies.of(head).needsEntry();
  }

  @Override
  public boolean isInStoreQueue() {
    return !places.isEmpty() && places.first().hasEntry();
  }
}
