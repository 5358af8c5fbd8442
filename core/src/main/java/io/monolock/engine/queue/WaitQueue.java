// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockStoreException;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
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
 * queue's state what must be in flight or scheduled.
 *
 * <p>When a local holder releases the keys, the head gets them by {@linkplain #handOff local
 * handoff} or by {@linkplain #tryTransfer transfer}, until the {@link TimeSlice} is used up.
 *
 * <p>A single attempt and a request with a caller-supplied token each get a private queue. A queue
 * is retired when it has neither waiters nor a local holder.
 */
final class WaitQueue {

  /**
   * How long an attempt that is unlikely to succeed can wait: one that only creates or moves an
   * entry in the store's queue, or that a local holder's release will probably make unnecessary.
   */
  private static final long SHORT_DELAY = MILLISECONDS.toNanos(10);

  private static final int MAX_WAITERS_PER_TRANSITION = 64;

  private final EngineContext engine;
  private final WaitQueues queues;
  private final OverlapArbiter arbiter;
  private final LockKeys keys;
  private final @Nullable String token;
  private final boolean singleAttempt;

  /** The waiters by arrival. */
  private final NavigableMap<Long, AcquireRequest> waiters = new TreeMap<>();

  private final Places places;
  private final QueueingPolicy queueing;
  private final TimeSlice timeSlice;

  /** The exclusive lease that a former waiter holds. The head expects to take over from it. */
  private @Nullable Lease localHolder;

  /** Whether the head expects a permit from a local holder, as the previous head got one. */
  private boolean expectsPermit;

  /** The latest head that has had an attempt or a refusal. */
  private @Nullable AcquireRequest attendedHead;

  /** The latest attempt for a head, if it was unsuccessful. */
  private @Nullable AcquireCommand refusal;

  private LastResponse lastResponse = LastResponse.NONE;

  /** The failure after which a single attempt was sent again. */
  private @Nullable StoreFailure retriedFailure;

  /** The arrival up to which {@link #markWaiting} has visited the waiters. */
  private long markedUpTo;

  /** The waiters that could not be served at once, and so count toward the {@link WaitLimits}. */
  private int admittedWaiters;

  /** When a waiter was last served, or moved up in the store's queue. */
  private long movedAt;

  private boolean retired;
  private TimerWheel.@Nullable Timeout attemptTimer;

  WaitQueue(WaitQueues queues, AcquireRequest first) {
    this.engine = queues.engine();
    this.queues = queues;
    this.arbiter = queues.arbiter();
    this.keys = first.keys();
    this.token = first.token();
    this.singleAttempt = first.isSingleAttempt();
    this.places = new Places(queues, this);
    this.queueing = new QueueingPolicy(queues.fairView(), keys.size(), singleAttempt);
    this.timeSlice = new TimeSlice(queues.turn());
    this.movedAt = engine.now();
  }

  LockKeys keys() {
    return keys;
  }

  /** Returns the caller-supplied token, if any. */
  @Nullable String token() {
    return token;
  }

  boolean isPrivate() {
    return singleAttempt || token != null;
  }

  /** Returns whether a caller has had to wait, in which case a single attempt must not overtake. */
  boolean isContended() {
    return admittedWaiters > 0;
  }

  /** Returns whether an attempt is in flight, or delayed by other attempts in flight. */
  boolean isAwaitingStore() {
    return (!places.isEmpty() && places.first().isInFlight()) || throttle().isDeferred(this);
  }

  /** Returns whether the next grant is likely to come from a holder in this locker. */
  boolean expectsTransfer() {
    return localHolder != null;
  }

  boolean isInStoreQueue() {
    return !places.isEmpty() && places.first().hasEntry();
  }

  /** Returns whether the store's queue decides the order between this head and an older head. */
  boolean isOrderedByStoreWith(WaitQueue older) {
    AcquireRequest head = head();
    AcquireRequest other = older.head();
    if (head == null || other == null || !joinsStoreQueue(head) || !older.joinsStoreQueue(other)) {
      return false;
    }
    // In the store, readers wait only for writers, and so could starve a permit waiter.
    return !head.isReader() || other.isReader() || other.permits() == 1;
  }

  long movedAt() {
    return movedAt;
  }

  LastResponse lastResponse() {
    return lastResponse;
  }

  /** Returns the arrival of the head, or {@link Long#MAX_VALUE} if there are no waiters. */
  long headArrival() {
    return waiters.isEmpty() ? Long.MAX_VALUE : waiters.firstKey();
  }

  boolean contains(AcquireRequest request) {
    return waiters.get(request.arrival()) == request;
  }

  private @Nullable AcquireRequest head() {
    return waiters.isEmpty() ? null : waiters.firstEntry().getValue();
  }

  private AttemptThrottle throttle() {
    return queues.throttle(lastResponse.isNone());
  }

  private boolean joinsStoreQueue(AcquireRequest waiter) {
    return queueing.joins(waiter.options(), localHolder != null, rival() != null, engine.now());
  }

  /** Callers with their own tokens share the turns of this locker, in the arbiter's order. */
  private @Nullable WaitQueue rival() {
    WaitQueue oldest = token == null || keys.size() > 1 ? null : arbiter.oldestRival(this);
    AcquireRequest other = oldest == null ? null : oldest.head();
    return other != null && other.keys().equals(keys) && !QueueingPolicy.isOrdered(other.options())
        ? oldest
        : null;
  }

  // The one routine that schedules and sends attempts

  /** Brings places, attempts and the timer in line with the state. Safe to call at any time. */
  void advance() {
    for (List<Place> surplus = places.assign(waiters.values());
        !surplus.isEmpty();
        surplus = places.assign(waiters.values())) {
      surplus.forEach(Place::close); // Can release keys, and so reenter this queue.
    }
    AcquireRequest head = head();
    if (head == null) {
      engine.timers().cancel(attemptTimer);
      if (!retired && localHolder == null) {
        retired = true;
        queues.remove(this);
      }
      return;
    }
    Place granted = places.withDueGrant(head, engine.now());
    if (granted != null) {
      granted.offerEarlyGrant(); // Advances the queue again.
    } else if (!engine.isClosed()) {
      long now = engine.now();
      scheduleAttempts(head, now);
      if (sendDueAttempts(head, now)) {
        if (isContended()) {
          places.all().forEach(Place::watch);
        }
        setAttemptTimer();
      }
    }
  }

  private void scheduleAttempts(AcquireRequest head, long now) {
    Place first = places.first();
    if (head != attendedHead && !first.isInFlight()) {
      attendedHead = head;
      if (refusalApplies(head)) {
        head.inheritRefusal();
      } else if (localHolder != null || expectsPermit || isWokenInTurn(first)) {
        first.schedule().attemptBy(mustJoinBeforeYield(localHolder, now) ? now : now + SHORT_DELAY);
      } else {
        first.schedule().onNewHead(now);
      }
      expectsPermit = false;
    }
    if (waiters.size() > 1) {
      // Polling protects later waiters from the head's retry spec.
      first.schedule().attemptBy(now + AttemptSchedule.POLL_INTERVAL);
    }
    boolean mayHaveRoom = localHolder == null && (!isContended() || places.mayHaveRoom());
    for (Place place : places.all()) {
      if (mayHaveRoom && !place.hasAttempted()) {
        place.schedule().attemptBy(now);
      } else if (joinsStoreQueue(place.waiter()) && !hasCurrentEntry(place)) {
        place.schedule().attemptBy(now + SHORT_DELAY);
      }
    }
  }

  /** Returns false if the throttle holds the queue back, and will advance it later. */
  private boolean sendDueAttempts(AcquireRequest head, long now) {
    long deferredUntil = deferToOverlappingQueues(head, now);
    if (deferredUntil > now) {
      places.all().forEach(place -> place.schedule().postponeUntil(deferredUntil));
      return true;
    }
    for (Place place = places.firstDue(now); place != null; place = places.firstDue(now)) {
      if ((!singleAttempt || isContended()) && !throttle().admitOrDefer(this)) {
        if (throttle().isStoreUnreachable()) {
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
      if (place.schedule().shouldPark(now) && hasCurrentEntry(place)) {
        place.park(
            new AcquireCommand(
                queues,
                place,
                QueueingPolicy.Choice.PARKED,
                null,
                throttle(),
                false,
                RecentSlices.NEW));
      }
    }
    return true;
  }

  private void startAttempt(Place place, @Nullable LeaseCommand<Boolean> source) {
    AcquireRequest waiter = place.waiter();
    long now = engine.now();
    boolean heldLocally = source != null || localHolder != null;
    long resumed =
        heldLocally || QueueingPolicy.isOrdered(waiter.options())
            ? RecentSlices.NEW
            : queues.recentSlices().resume(keys, timeSlice, now);
    boolean sliceIsOver = resumed == RecentSlices.OVER;
    // A default lock that continues its time slice must make a plain attempt.
    if (!isPrivate()
        && !queueing.isNotified()
        && (sliceIsOver || QueueingPolicy.isOrdered(waiter.options()))
        && queues.recentContention().take(keys, now)) {
      queueing.onNotified(true);
    }
    WaitQueue rival = rival();
    boolean isOutOfTurn = sliceIsOver || (rival != null && rival.isInStoreQueue());
    // A key can have any number of other queues, which the store limits once they have subscribed.
    boolean expectsRefusal = !place.hasAttempted() && isFarBack(waiter);
    boolean joins =
        (isContended() || expectsRefusal || source != null || (token == null && keys.size() == 1))
            && queueing.joins(waiter.options(), heldLocally, rival != null, now);
    QueueingPolicy.Choice choice =
        queueing.choose(waiter.options(), waiter.startedAt(), joins, isOutOfTurn, now);
    boolean isFirst = place == places.first();
    AcquireCommand attempt =
        new AcquireCommand(
            queues,
            place,
            choice,
            source,
            throttle(),
            isFirst,
            sliceIsOver ? RecentSlices.NEW : resumed);
    // Subscribing first saves repeating the attempt once the subscription is active.
    boolean watches =
        source == null
            && (queueing.isNotified() || expectsRefusal)
            && (isFirst || !waiter.isReader());
    // The store replaces a silent connection only after a full command timeout.
    Duration timeout = canRetryConnection() ? engine.commandTimeout() : waiter.options().ttl();
    places.start(attempt, timeout, watches);
  }

  /** Returns whether earlier waiters of this locker alone will take all room on one of the keys. */
  private boolean isFarBack(AcquireRequest waiter) {
    return !isPrivate()
        && QueueingPolicy.isOrdered(waiter.options())
        && waiter.permits() <= Places.MAX_PLACES
        && arbiter.isBehindQueuesInStore(this, Places.MAX_PLACES);
  }

  private void setAttemptTimer() {
    long time = places.nextAttemptAt();
    if (time != Nanos.NEVER && (attemptTimer == null || !attemptTimer.isDueBy(time))) {
      engine.timers().cancel(attemptTimer);
      attemptTimer = engine.timers().at(time, this::advance);
    }
  }

  /**
   * Returns until when to leave the keys to other local queues. Unless an older waiter is starving,
   * this never delays a first attempt or one that keeps an entry in the store's queue alive.
   */
  private long deferToOverlappingQueues(AcquireRequest head, long now) {
    if (yieldToStarvingWaiter()) {
      return now + AttemptSchedule.POLL_INTERVAL;
    }
    boolean retryIsDue = places.first().schedule().isDue(now) && refusalApplies(head);
    return retryIsDue && !singleAttempt && !joinsStoreQueue(head)
        ? arbiter.requestAttempt(this, head.isBackingOff(), now)
        : Nanos.PAST;
  }

  /** A token may always reenter, because the starving waiter is waiting for that very token. */
  private boolean yieldToStarvingWaiter() {
    if (!arbiter.isBehindStarvingWaiter(this) || queues.leases().holdsAny(token, keys)) {
      return false;
    }
    requireNonNull(head()).startWaiting();
    arbiter.standBy(this);
    return true;
  }

  /** Returns whether a place that has moved up through a grant can rely on its wake-ups. */
  private boolean isWokenInTurn(Place place) {
    return refusal == null
        && queueing.isNotified()
        && place.isEntryConfirmed()
        && hasCurrentEntry(place);
  }

  private boolean refusalApplies(AcquireRequest waiter) {
    return refusal != null && refusal.appliesTo(waiter);
  }

  private boolean hasCurrentEntry(Place place) {
    return place.hasEntrySince(
        queueing.waitingSince(place.waiter().options(), place.waiter().startedAt()));
  }

  /** A fair head must have its entry in the store's queue before the locker yields. */
  private boolean mustJoinBeforeYield(@Nullable Lease holder, long now) {
    Place first = places.first();
    return holder != null
        && timeSlice.isUsedUp(holder.sliceStartedAt(), now)
        && first.waiter().options().fair()
        && !hasCurrentEntry(first);
  }

  /** A single attempt is sent once more without a response, as an idle connection may be dead. */
  private boolean canRetryConnection() {
    return singleAttempt && retriedFailure == null;
  }

  // Joining and leaving

  void add(AcquireRequest request) {
    AcquireRequest head = head();
    boolean mayShare =
        head != null
            && request.permits() > 1
            && request.permits() == head.permits()
            && (!isContended() || places.mayHaveRoom());
    waiters.put(request.arrival(), request);
    if (localHolder != null || (head != null && !mayShare)) {
      request.startWaiting();
    }
    if (!singleAttempt) {
      arbiter.onWaiterAdded(this);
    }
    advance();
  }

  /** Removes a waiter that has failed or was cancelled. */
  void remove(AcquireRequest request) {
    boolean wasHead = request == head();
    waiters.remove(request.arrival(), request); // Its caller may have replaced it.
    if (wasHead) {
      attendedHead = null;
      arbiter.onHeadChanged(this);
    }
    advance();
  }

  /** Counts a waiter toward the locker's limits, or returns the error if there is no room. */
  @Nullable LockStoreException tryAdmitWaiter() {
    LockStoreException error = queues.limits().tryAdd(keys, admittedWaiters == 0);
    if (error == null) {
      admittedWaiters++;
    }
    return error;
  }

  void onAdmittedWaiterLeft() {
    admittedWaiters--;
    queues.limits().remove(admittedWaiters == 0);
  }

  /** Readers and permit waiters count as waiting only once an attempt has been unsuccessful. */
  private void markWaiting(long lastArrival) {
    for (int i = 0; i < MAX_WAITERS_PER_TRANSITION; i++) {
      Map.Entry<Long, AcquireRequest> next = waiters.higherEntry(markedUpTo);
      if (next == null || next.getKey() > lastArrival) {
        return;
      }
      markedUpTo = next.getKey();
      next.getValue().startWaiting();
    }
    engine.timers().after(Duration.ZERO, () -> markWaiting(lastArrival));
  }

  // Reasons to attempt

  void onRetryDue(AcquireRequest request) {
    if (request == head()) {
      places.first().schedule().onRetryDue(engine.now());
      advance();
    }
  }

  /** Handles a hint from the store; see {@link AttemptSchedule#onWakeUp}. */
  void onWakeUp(Place place, boolean initial) {
    queueing.onNotified(initial);
    place.schedule().onWakeUp(engine.now(), initial);
    advance();
  }

  /** Handles the end of a lease on exactly this queue's keys. */
  void onKeysFreed(@Nullable Lease owner) {
    if (owner == localHolder) {
      localHolder = null;
    }
    if (owner == null || owner.isExclusive()) {
      attemptNow();
    } else if (!places.isEmpty() && !places.first().isTransferring()) {
      // Only a hint, because other holders may remain.
      places.first().schedule().onWakeUp(engine.now(), false);
      advance();
    }
  }

  void attemptNow() {
    if (!places.isEmpty()) {
      places.first().schedule().attemptBy(engine.now());
    }
    advance();
  }

  // Taking over from a local holder

  /** See {@link io.monolock.engine.lease.LeaseListener#canHandOff}. */
  boolean canHandOff(Hold released) {
    AcquireRequest head = head();
    Lease lease = released.lease();
    long now = engine.now();
    return head != null
        && HandOffPolicy.allowsLocalHandOff(
            released.options(), now - lease.grantRequestedAt(), lease.latestExpiry() - now)
        && HandOffPolicy.isInterchangeable(released.options(), head.options())
        && (!QueueingPolicy.isOrdered(head.options()) || lease.isFairFor(head.startedAt()))
        && !timeSlice.isUsedUp(lease.sliceStartedAt(), now)
        && !yieldToStarvingWaiter();
  }

  /** Gives the lease of a released hold to the head, without a store command. */
  void handOff(Hold released) {
    AcquireRequest head = requireNonNull(head());
    Place unneeded = places.first();
    places.remove(unneeded);
    queueing.reset();
    dequeue(head, released.lease(), true);
    Hold hold = released.handOffTo(head.acquisition());
    arbiter.onGranted(this, head.arrival(), hold);
    head.onGranted(hold);
    advance();
    unneeded.close();
  }

  /** See {@link io.monolock.engine.lease.LeaseListener#tryTransfer}. */
  boolean tryTransfer(LeaseCommand<Boolean> release) {
    AcquireRequest head = head();
    Lease from = release.lease();
    if (head == null
        || yieldToStarvingWaiter()
        || head.isReader()
        || head.permits() != from.permits()) {
      return false;
    }
    long now = engine.now();
    if (from.isExclusive()
        && timeSlice.isUsedUp(from.sliceStartedAt(), now)
        && !mustJoinBeforeYield(from, now)) {
      localHolder = null;
      queueing.reset();
      if (!head.options().fair()) {
        places.first().leaveStoreQueue();
      }
      places.first().schedule().yieldUntil(timeSlice.startYielding(from.sliceStartedAt(), now));
      advance();
      return false;
    }
    startAttempt(places.transferRecipient(from, waiters.values()), release);
    advance();
    return true;
  }

  // Outcomes of attempts

  /** Returns whether the queue took the grant. */
  boolean onGranted(AcquireCommand attempt, Grant.Granted grant) {
    Place place = attempt.place();
    if (!place.hasLease(attempt.lease())) {
      return false;
    }
    if (attempt.isExpired()) {
      reportFailure(attempt, Failures.timeout(engine.commandTimeout()));
      return false;
    }
    AcquireRequest head = requireNonNull(head());
    AcquireRequest recipient = recipientOf(attempt, head);
    boolean served = attempt.canServe(recipient, grant);
    if (!served
        && place.mayKeepEarlyGrant(attempt)
        && place.waiter() != head
        && places.isAwaitingResponse(head)) {
      // Giving it up would put this waiter's response behind those of all that follow it.
      long until = engine.now() + SHORT_DELAY;
      place.keepEarlyGrant(attempt, grant, until);
      engine.timers().at(until, this::advance);
      return true;
    }
    places.onGranted(attempt);
    queueing.onGranted(attempt.queueing());
    lastResponse = lastResponse.withGrant(engine.now());
    if (place.wasRefused() && queueing.isNotified()) {
      queues.recentContention().onGrantedAfterRefusal(keys, engine.now());
    }
    refusal = null;
    attendedHead = null;
    if (!attempt.isTransfer()) {
      timeSlice.onGranted();
    }
    if (served) {
      dequeue(recipient, attempt.lease(), attempt.isTransfer() && !grant.awaited());
      serve(recipient, attempt, grant.fencingToken());
    } else if (attempt.lease().isExclusive()) {
      localHolder = attempt.lease();
    } else if (!places.isEmpty()) {
      // If the store has the head behind this place, it would refuse the transfer every time.
      places.first().restateEntry();
    }
    advance();
    // A lease that no waiter took now transfers the keys to the head, with the head's options.
    place.close(!served);
    return true;
  }

  private AcquireRequest recipientOf(AcquireCommand attempt, AcquireRequest head) {
    AcquireRequest requester = attempt.request();
    if (requester.isBoundToToken() && contains(requester)) {
      return requester;
    }
    return head.isReader() ? attempt.place().waiter() : head;
  }

  /** Removes a waiter that gets the keys. A contended queue remembers it as the local holder. */
  private void dequeue(AcquireRequest waiter, Lease lease, boolean passedOn) {
    waiters.remove(waiter.arrival());
    movedAt = engine.now();
    AcquireRequest next = head();
    refusal = null;
    expectsPermit =
        passedOn
            && next != null
            && next.permits() == lease.permits()
            && next.needsSameRoomAs(waiter);
    if (lease.isExclusive()
        && !isPrivate()
        && (isContended() || localHolder != null || next != null)) {
      localHolder = lease;
      lastResponse = LastResponse.busy(engine.now(), waiter.options().ttl());
    }
  }

  private void serve(AcquireRequest waiter, AcquireCommand attempt, OptionalLong fencingToken) {
    Lease lease = attempt.lease();
    boolean reentered = token != null && lease.holdsAny(keys);
    Hold hold = lease.startHold(this, waiter.acquisition(), fencingToken, attempt.requestedAt());
    if (reentered) {
      arbiter.onHeadChanged(this); // Reentering overtakes no one.
    } else {
      arbiter.onGranted(this, waiter.arrival(), hold);
    }
    waiter.onGranted(hold);
  }

  void onRefused(AcquireCommand attempt, Grant.Busy busy) {
    long now = engine.now();
    Place place = attempt.place();
    Duration holderTtl = busy.remaining().orElse(null);
    lastResponse = LastResponse.busy(now, holderTtl);
    if (place.awaits(attempt)) {
      movedAt = place.onRefused(attempt, busy, now) ? now : movedAt;
      if (!QueueingPolicy.isOrdered(attempt.options())) {
        place
            .schedule()
            .attemptBy(queueing.onRefused(attempt.queueing(), busy, rival() != null, now));
        if (localHolder == null) {
          timeSlice.onRefused(attempt.requestedAt(), now);
        }
      }
      onUnsuccessful(attempt, head -> head.onRefused(holderTtl));
    }
    advance();
  }

  void onFailure(AcquireCommand attempt, StoreFailure failure) {
    boolean unreachable = failure.isTransient() && !Failures.isErrorReply(failure);
    if (!unreachable
        && queueing.onRejected(attempt.queueing(), failure.isTransient(), engine.now())) {
      if (!failure.isTransient()) {
        attempt.place().leaveStoreQueue();
      }
      repeat(attempt, false);
    } else if (unreachable && canRetryConnection()) {
      retriedFailure = failure;
      repeat(attempt, true);
    } else if (unreachable && retriedFailure != null && retriedFailure.isInDoubt()) {
      // The caller must not conclude that nothing was sent.
      reportFailure(attempt, retriedFailure);
    } else {
      reportFailure(attempt, failure);
    }
  }

  /**
   * Sends an attempt again without telling a waiter about its outcome.
   *
   * @param counted whether the repetition counts as another attempt of the waiter
   */
  void repeat(AcquireCommand attempt, boolean counted) {
    if (attempt.place().awaits(attempt)) {
      attempt.place().schedule().restart(engine.now(), counted);
      advance();
    }
  }

  private void reportFailure(AcquireCommand attempt, StoreFailure failure) {
    Place place = attempt.place();
    lastResponse = lastResponse.withFailure(engine.now(), failure);
    if (place.awaits(attempt)) {
      place.onFailed(engine.now());
      onUnsuccessful(attempt, failure.isTransient() ? head -> head.onStoreFailure(failure) : null);
    }
    if (!failure.isTransient()) {
      attempt.request().onStoreFailure(failure); // Only this one, as its options may be the cause.
    }
    advance();
  }

  /**
   * Records the end of an attempt that its place was waiting for.
   *
   * @param report tells the head, if the outcome applies to it; null if it applies to no other
   *     waiter
   */
  private void onUnsuccessful(AcquireCommand attempt, @Nullable Consumer<AcquireRequest> report) {
    AcquireRequest head = requireNonNull(head());
    places.onUnsuccessful(attempt);
    if (waiters.size() > 1) {
      markWaiting(waiters.lastKey());
    }
    // With a single key, it is clear which key is busy, and all overlapping queues need it.
    arbiter.onRefused(this, attempt.requestedAt(), lastResponse.isBusy() && keys.size() == 1);
    if (attempt.wasFirst()) {
      refusal = report == null ? null : attempt;
      attendedHead = refusalApplies(head) ? head : null;
      if (report != null && attendedHead != null) {
        report.accept(head);
      }
    }
  }
}
