// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.StoreFailure;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The local waiters for one key set, in FIFO order.
 *
 * <p>The queue talks to the store on behalf of its waiters, so the load on the store does not
 * depend on their number. It makes two kinds of attempt:
 *
 * <ul>
 *   <li><b>Head attempts</b> are sent one at a time, when the {@link AttemptSchedule} says so, and
 *       reuse one lease. A grant goes to whichever waiter is the head when it arrives. A refusal
 *       applies to all waiters of the same mode that were queued when it was sent, so a waiter that
 *       leaves causes no extra command.
 *   <li><b>Concurrent attempts</b> serve the readers or permit waiters at the front in parallel, as
 *       far as the {@link SharedWindow} allows. Each has its own lease.
 * </ul>
 *
 * <p>When a local holder releases the keys, the head gets them by {@linkplain #handOff local
 * handoff} or by {@linkplain #tryTransfer transfer}, until the {@link TimeSlice} is used up.
 *
 * <p>A single attempt and a request with a caller-supplied token each get a private queue. A queue
 * is retired when it has neither waiters nor a local holder.
 */
final class WaitQueue {

  /** How long the head waits for a local holder before it checks with the store anyway. */
  private static final long HAND_OFF_WAIT = MILLISECONDS.toNanos(10);

  /** How soon a refused head joins the store's queue, unless a wake-up makes it attempt earlier. */
  private static final long STORE_QUEUE_JOIN_DELAY = MILLISECONDS.toNanos(10);

  /** How long after the holder's TTL to try again. */
  private static final long EXPIRY_MARGIN = MILLISECONDS.toNanos(1);

  private static final int MAX_WAITERS_PER_TRANSITION = 64;

  private final EngineContext engine;
  private final WaitQueues queues;
  private final OverlapArbiter arbiter;
  private final LeaseRegistry leases;
  private final WaitLimits limits;
  private final LockKeys keys;
  private final @Nullable String token;
  private final boolean singleAttempt;

  private final AttemptSchedule schedule = new AttemptSchedule();
  private final SharedWindow window = new SharedWindow();
  private final FairQueuePosition position;
  private final TimeSlice timeSlice;

  /** The waiters by arrival. */
  private final NavigableMap<Long, AcquireRequest> waiters = new TreeMap<>();

  /** The concurrent attempts in flight, by the waiter that each is currently meant for. */
  private final Map<AcquireRequest, ConcurrentAttempt> concurrentAttempts = new HashMap<>();

  /** The latest head attempt, whether or not it is still in flight. The next reuses its lease. */
  private @Nullable AcquireCommand headAttempt;

  /** The exclusive lease that a former waiter holds. The head expects to take over from it. */
  private @Nullable Lease localHolder;

  private LastResponse lastResponse = LastResponse.NONE;

  /** The sequence number at which the latest refused head attempt was sent. */
  private long refusedSequence;

  /** The arrival up to which {@link #markWaiting} has visited the waiters. */
  private long markedUpTo;

  /** Whether the head has had to wait, in which case a single attempt must not overtake it. */
  private boolean contended;

  /** The failure after which a single attempt was sent again. */
  private @Nullable StoreFailure retriedFailure;

  private int admittedWaiters;
  private boolean retired;
  private TimerWheel.@Nullable Timeout attemptTimer;
  private @Nullable WakeUpSubscription wakeUps;

  WaitQueue(WaitQueues queues, AcquireRequest first) {
    this.engine = queues.engine();
    this.queues = queues;
    this.arbiter = queues.arbiter();
    this.leases = queues.leases();
    this.limits = queues.limits();
    this.keys = first.keys();
    this.token = first.token();
    this.singleAttempt = first.isSingleAttempt();
    this.position = new FairQueuePosition(queues.fairStore() != null);
    this.timeSlice = new TimeSlice(queues.turn());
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

  boolean isContended() {
    return contended && !waiters.isEmpty();
  }

  /** Returns whether the head attempt is in flight, or delayed by other attempts in flight. */
  boolean isAwaitingStore() {
    return schedule.isInFlight() || throttle().isParked(this);
  }

  LastResponse lastResponse() {
    return lastResponse;
  }

  /** Returns the arrival of the head, or {@link Long#MAX_VALUE} if there are no waiters. */
  long headArrival() {
    return waiters.isEmpty() ? Long.MAX_VALUE : waiters.firstKey();
  }

  private @Nullable AcquireRequest head() {
    return waiters.isEmpty() ? null : waiters.firstEntry().getValue();
  }

  // Joining and leaving

  void add(AcquireRequest request) {
    AcquireRequest head = head();
    boolean unobstructed = head == null || (!contended && request.isReader() && head.isReader());
    waiters.put(request.arrival(), request);
    if (localHolder != null || !unobstructed) {
      contended = true;
      request.startWaiting();
    }
    if (head != null) {
      schedule.attemptBy(engine.now() + AttemptSchedule.POLL_INTERVAL);
    } else {
      schedule.attemptBy(localHolder == null ? engine.now() : handOffDeadline(localHolder));
    }
    if (!singleAttempt) {
      arbiter.onWaiterAdded(this);
    }
    sendDueAttempts();
  }

  /** Removes a waiter that has failed or was cancelled. */
  void remove(AcquireRequest request) {
    boolean wasHead = request == head();
    waiters.remove(request.arrival());
    ConcurrentAttempt own = concurrentAttempts.remove(request);
    if (wasHead) {
      arbiter.onHeadChanged(this);
      promoteNextHead(request);
    }
    stopAttemptsIfEmpty();
    if (own != null) {
      own.abandon();
    }
    retireIfUnused();
    sendDueAttempts();
  }

  private void promoteNextHead(AcquireRequest previous) {
    AcquireRequest head = head();
    if (head == null
        || engine.isClosed()
        || schedule.isInFlight()
        || concurrentAttempts.containsKey(head)) {
      return;
    }
    if (localHolder == null) {
      if (!refusalApplies(previous, head)) {
        schedule.onHeadLeft(engine.now());
        return;
      }
      // The entry in the store's queue still has the previous head's age, and could block others.
      joinStoreQueueSoon(head);
    }
    head.inheritRefusal();
  }

  /** Counts a waiter toward the locker's limits, or returns the error if there is no room. */
  @Nullable LockStoreException tryAdmitWaiter() {
    LockStoreException error = limits.tryAdd(keys, admittedWaiters == 0);
    if (error == null) {
      admittedWaiters++;
    }
    return error;
  }

  void onAdmittedWaiterLeft() {
    admittedWaiters--;
    limits.remove(admittedWaiters == 0);
  }

  /** Readers that arrived together count as waiting only once an attempt has been unsuccessful. */
  private void markWaitingAfterRefusal() {
    if (waiters.size() > 1) {
      markWaiting(waiters.lastKey());
    }
  }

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

  private void stopAttemptsIfEmpty() {
    if (waiters.isEmpty()) {
      contended = false;
      window.close();
      schedule.clear();
      engine.timers().cancel(attemptTimer);
      abandon(takeHeadAttempt());
    }
  }

  private void retireIfUnused() {
    if (!retired && waiters.isEmpty() && localHolder == null) {
      retired = true;
      stopAttemptsIfEmpty();
      if (wakeUps != null) {
        wakeUps.cancel();
      }
      queues.remove(this);
    }
  }

  // Reasons to attempt

  void onRetryDue(AcquireRequest request) {
    if (request == head()) {
      schedule.onRetryDue(engine.now());
      sendDueAttempts();
    }
  }

  /** Handles a hint from the store; see {@link AttemptSchedule#onWakeUp}. */
  void onWakeUp(boolean initial) {
    if (waiters.isEmpty()) {
      return;
    }
    if (localHolder != null) {
      // Most likely caused by this locker's own commands.
      schedule.attemptBy(engine.now() + HAND_OFF_WAIT);
    } else {
      schedule.onWakeUp(engine.now(), initial);
    }
    sendDueAttempts();
  }

  /** Handles the end of a lease on exactly this queue's keys. */
  void onKeysFreed(@Nullable Lease owner) {
    if (owner == localHolder) {
      localHolder = null;
      retireIfUnused();
    }
    if (owner == null || owner.isExclusive()) {
      attemptNow();
    } else if (!waiters.isEmpty()) {
      schedule.onWakeUp(engine.now(), false); // Only a hint, because other holders may remain.
      sendDueAttempts();
    }
  }

  void attemptNow() {
    if (!waiters.isEmpty()) {
      schedule.attemptBy(engine.now());
      sendDueAttempts();
    }
  }

  // Sending attempts

  /** Sends the attempts that are due, and sets the timer for the next. Safe to call at any time. */
  void sendDueAttempts() {
    AcquireRequest head = head();
    if (head == null || engine.isClosed()) {
      return;
    }
    long now = engine.now();
    long deferredUntil = deferToOverlappingQueues(head, now);
    if (deferredUntil > now) {
      schedule.postponeUntil(deferredUntil);
      setAttemptTimer();
      return;
    }
    if (concurrentAttempts.isEmpty() && schedule.isDue(now)) {
      if (!singleAttempt && !throttle().admitOrPark(this)) {
        if (throttle().isStoreUnreachable()) {
          head.startWaiting();
        }
        return;
      }
      if (!schedule.isSubscriptionRepeat()) {
        head.countAttempt();
      }
      startHeadAttempt(head, null);
    }
    fillWindow();
    if (concurrentAttempts.isEmpty()) {
      setAttemptTimer();
    }
  }

  private AttemptThrottle throttle() {
    return queues.throttle(lastResponse.isNone());
  }

  private void fillWindow() {
    while (localHolder == null && window.hasRoom(concurrentAttempts.size())) {
      AcquireRequest next = firstWithoutAttempt(window.permits());
      if (next == null) {
        return;
      }
      next.countAttempt();
      new ConcurrentAttempt(next, null).start();
    }
  }

  private void setAttemptTimer() {
    long time = schedule.nextAttemptAt();
    if (time != Nanos.NEVER && (attemptTimer == null || !attemptTimer.isDueBy(time))) {
      engine.timers().cancel(attemptTimer);
      attemptTimer = engine.timers().at(time, this::sendDueAttempts);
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
    boolean retryIsDue = schedule.isDue(now) && head.wasQueuedBefore(refusedSequence);
    return retryIsDue && !usesStoreQueue(head)
        ? arbiter.requestAttempt(this, head.isBackingOff(), now)
        : Nanos.PAST;
  }

  /** A token may always reenter, because the starving waiter is waiting for that very token. */
  private boolean yieldToStarvingWaiter() {
    if (!arbiter.isBehindStarvingWaiter(this) || leases.holdsAny(token, keys)) {
      return false;
    }
    contended = true;
    requireNonNull(head()).startWaiting();
    arbiter.standBy(this);
    return true;
  }

  private void startHeadAttempt(AcquireRequest head, @Nullable LeaseCommand<Boolean> source) {
    boolean modeChanged =
        headAttempt != null && !HandOffPolicy.isSameMode(headAttempt.options(), head.options());
    AcquireCommand obsolete = modeChanged ? takeHeadAttempt() : null;
    Lease lease = headAttempt != null ? headAttempt.lease() : openLease(head);
    AcquireCommand attempt =
        newCommand(new HeadAttemptHandler(), lease, head, hasStoreQueueEntry(head), source);
    headAttempt = attempt;
    schedule.onAttemptStarted();
    abandon(obsolete);
    // The store replaces a silent connection only after a full command timeout.
    attempt.start(canRetryConnection() ? engine.commandTimeout() : head.options().ttl());
  }

  /**
   * A single attempt is sent once more if it gets no response, as an idle connection may be dead.
   */
  private boolean canRetryConnection() {
    return singleAttempt && retriedFailure == null;
  }

  private Lease openLease(AcquireRequest request) {
    Lease lease = leases.open(request.acquisition(), request.store());
    lease.addRequester(this);
    return lease;
  }

  private AcquireCommand newCommand(
      AcquireCommand.Handler handler,
      Lease lease,
      AcquireRequest request,
      boolean hasEntry,
      @Nullable LeaseCommand<Boolean> source) {
    LockStore store =
        position.isPromoted(request.options())
            ? requireNonNull(queues.fairStore())
            : request.store();
    // An uncontended first attempt usually succeeds, and skips the cost of the store's queue.
    boolean joins = usesStoreQueue(request) && !singleAttempt && (source != null || contended);
    Turn turn = joins ? new Turn(request.waited(), hasEntry) : null;
    return new AcquireCommand(engine, this, handler, lease, request, store, turn, source);
  }

  /** Returns the first waiter with no attempt in flight, unless another mode comes before it. */
  private @Nullable AcquireRequest firstWithoutAttempt(int permits) {
    AcquireCommand inFlight = headAttemptInFlight();
    for (AcquireRequest waiter : waiters.values()) {
      if (waiter.permits() != permits) {
        return null;
      }
      if (!concurrentAttempts.containsKey(waiter)
          && (inFlight == null || inFlight.request() != waiter)) {
        return waiter;
      }
    }
    return null;
  }

  private @Nullable AcquireCommand headAttemptInFlight() {
    return schedule.isInFlight() ? headAttempt : null;
  }

  private @Nullable AcquireCommand takeHeadAttempt() {
    AcquireCommand attempt = headAttempt;
    headAttempt = null;
    return attempt;
  }

  /** Can release keys and so reenter this queue, whose state must be consistent at that point. */
  private static void abandon(@Nullable AcquireCommand attempt) {
    if (attempt != null) {
      attempt.abandon();
    }
  }

  private boolean refusalApplies(AcquireRequest refused, AcquireRequest waiter) {
    return waiter.wasQueuedBefore(refusedSequence)
        && HandOffPolicy.isSameMode(refused.options(), waiter.options());
  }

  // The store's queue

  /** Returns whether the store's queue decides the order between this head and an older head. */
  boolean isOrderedByStoreWith(WaitQueue older) {
    AcquireRequest head = head();
    AcquireRequest other = older.head();
    if (head == null || other == null || !usesStoreQueue(head) || !older.usesStoreQueue(other)) {
      return false;
    }
    // In the store, readers wait only for writers, and so could starve a permit waiter.
    return !head.isReader() || other.isReader() || other.permits() == 1;
  }

  boolean isInStoreQueue() {
    return headAttempt != null && headAttempt.joinsStoreQueue();
  }

  private boolean usesStoreQueue(AcquireRequest request) {
    return position.usesStoreQueue(request.options());
  }

  private boolean hasStoreQueueEntry(AcquireRequest request) {
    return headAttempt != null && headAttempt.joinsStoreQueue() && headAttempt.request() == request;
  }

  private boolean needsStoreQueueEntry(AcquireRequest request) {
    return usesStoreQueue(request) && !hasStoreQueueEntry(request);
  }

  private void joinStoreQueueSoon(AcquireRequest head) {
    if (needsStoreQueueEntry(head)) {
      schedule.attemptBy(engine.now() + STORE_QUEUE_JOIN_DELAY);
    }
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
        && !yieldToStarvingWaiter()
        && canUseGrant(head, lease, released.options())
        && !timeSlice.isUsedUp(lease.sliceStartedAt(), now);
  }

  /** Gives the lease of a released hold to the head, without a store command. */
  void handOff(Hold released) {
    AcquireRequest head = requireNonNull(head());
    dequeue(head, released.lease());
    Hold hold = released.handOffTo(head.acquisition());
    arbiter.onGranted(this, head.arrival(), hold);
    deliver(head, hold);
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
    // A fair head must join the store's queue before the locker yields, which the transfer does.
    if (from.isExclusive()
        && timeSlice.isUsedUp(from.sliceStartedAt(), now)
        && !needsStoreQueueEntry(head)) {
      schedule.yieldUntil(timeSlice.startYielding(from.sliceStartedAt(), now));
      return false;
    }
    AcquireRequest recipient = from.isExclusive() ? null : concurrentRecipient(from.permits());
    if (recipient != null) {
      new ConcurrentAttempt(recipient, release).start();
    } else {
      startHeadAttempt(head, release);
    }
    return true;
  }

  /** Returns the waiter that can get a released permit while earlier waiters are being served. */
  private @Nullable AcquireRequest concurrentRecipient(int permits) {
    AcquireCommand inFlight = headAttemptInFlight();
    boolean beingServed =
        !concurrentAttempts.isEmpty() || (inFlight != null && inFlight.isTransfer());
    return window.allowsConcurrentTransfer(beingServed) ? firstWithoutAttempt(permits) : null;
  }

  /** A fair head does not wait once the slice is used up, as it needs its entry in the store. */
  private long handOffDeadline(Lease holder) {
    AcquireRequest head = head();
    long now = engine.now();
    boolean urgent =
        head != null
            && needsStoreQueueEntry(head)
            && timeSlice.isUsedUp(holder.sliceStartedAt(), now);
    return urgent ? now : now + HAND_OFF_WAIT;
  }

  // Serving waiters

  /** Returns whether a waiter may have a grant that was requested for another caller. */
  private boolean canUseGrant(AcquireRequest waiter, Lease lease, LockOptions requested) {
    return HandOffPolicy.isInterchangeable(requested, waiter.options())
        && (!usesStoreQueue(waiter) || lease.isFairFor(waiter.startedAt()));
  }

  private void serve(AcquireRequest waiter, AcquireCommand attempt, OptionalLong fencingToken) {
    Lease lease = attempt.lease();
    dequeue(waiter, lease);
    if (waiter.permits() > 1 && !waiters.isEmpty()) {
      // Either there is room for the next waiter too, or it needs an entry in the store's queue.
      schedule.attemptBy(engine.now());
      window.onGranted(waiter.permits(), attempt.isTransfer(), attempt.othersQueued());
    }
    boolean reentered = token != null && lease.holdsAny(keys);
    Hold hold = lease.startHold(this, waiter.acquisition(), fencingToken, attempt.requestedAt());
    if (reentered) {
      arbiter.onHeadChanged(this); // Reentering overtakes no one.
    } else {
      arbiter.onGranted(this, waiter.arrival(), hold);
    }
    deliver(waiter, hold);
    sendDueAttempts();
  }

  /** Removes a waiter that gets the keys. A contended queue remembers it as the local holder. */
  private void dequeue(AcquireRequest waiter, Lease lease) {
    boolean wasAlone = !contended && localHolder == null && waiters.size() == 1;
    waiters.remove(waiter.arrival());
    if (wasAlone || isPrivate() || !lease.isExclusive()) {
      return;
    }
    localHolder = lease;
    contended = true;
    lastResponse = LastResponse.busy(engine.now(), waiter.options().ttl());
    window.close();
    if (!waiters.isEmpty()) {
      schedule.awaitHandOffUntil(handOffDeadline(lease));
      setAttemptTimer();
    }
  }

  private void deliver(AcquireRequest waiter, Hold hold) {
    ConcurrentAttempt redundant = concurrentAttempts.remove(waiter);
    if (redundant != null) {
      redundant.reassignOrAbandon();
    }
    stopAttemptsIfEmpty();
    retireIfUnused();
    waiter.onGranted(hold);
  }

  // Outcomes of attempts

  /** Handles the outcome of one head attempt. */
  private final class HeadAttemptHandler implements AcquireCommand.Handler {

    private final long sequence = queues.nextSequence();
    private final AttemptThrottle throttle = throttle();
    private final long throttleNumber = throttle.onAttemptStarted();

    @Override
    public void onAnyOutcome(boolean reachedStore) {
      throttle.acknowledge(throttleNumber, reachedStore);
    }

    @Override
    public boolean onGranted(AcquireCommand attempt, OptionalLong fencingToken) {
      AcquireRequest head = head();
      if (head == null || !hasCurrentLease(attempt)) {
        return false;
      }
      if (attempt.isExpired()) {
        reportFailure(attempt, Failures.timeout(engine.commandTimeout()));
        return false;
      }
      AcquireCommand latest = takeHeadAttempt();
      schedule.onGranted();
      if (!attempt.isTransfer()) {
        timeSlice.onGranted();
      }
      Lease lease = attempt.lease();
      if (head == attempt.request() || canUseGrant(head, lease, attempt.options())) {
        serve(head, attempt, fencingToken);
      } else {
        // The lease now releases the keys, which transfers them to the head with its own options.
        localHolder = lease;
        lease.removeRequester(WaitQueue.this);
      }
      if (latest != attempt) {
        abandon(latest);
      }
      return true;
    }

    @Override
    public void onRefused(AcquireCommand attempt, Grant.Busy busy) {
      long now = engine.now();
      Duration holderTtl = busy.remaining().orElse(null);
      lastResponse = LastResponse.busy(now, holderTtl);
      if (busy.shared()) {
        position.onBlockedByReaders();
      }
      if (!hasCurrentLease(attempt) && !attempt.hasLeftStoreQueue()) {
        attempt.leaveStoreQueue(); // This late refusal has created an entry that no waiter needs.
      }
      long untilExpiry =
          holderTtl == null
              ? Nanos.NEVER
              : Nanos.sum(Math.max(0, Nanos.of(holderTtl)), EXPIRY_MARGIN);
      long queueGap = attempt.joinsStoreQueue() ? position.onPosition(busy.ahead(), now) : 0;
      AcquireRequest refused = recordRefusal(attempt, untilExpiry, queueGap);
      if (refused != null) {
        if (localHolder == null && !attempt.joinsStoreQueue()) {
          timeSlice.onRefused(attempt.requestedAt(), now);
        }
        refused.onRefused(holderTtl);
        subscribeToWakeUps();
      }
      sendDueAttempts();
    }

    @Override
    public void onFailure(AcquireCommand attempt, StoreFailure failure) {
      boolean unreachable = failure.isTransient() && !Failures.isErrorReply(failure);
      if (!failure.isTransient() && attempt.isPromoted()) {
        position.disablePromotion();
        attempt.leaveStoreQueue();
        repeat(attempt);
      } else if (unreachable && canRetryConnection()) {
        retriedFailure = failure;
        repeat(attempt);
      } else if (unreachable && retriedFailure != null && retriedFailure.isInDoubt()) {
        reportFailure(
            attempt, retriedFailure); // The caller must not conclude that nothing was sent.

      } else {
        reportFailure(attempt, failure);
      }
    }

    @Override
    public void onGrantRevoked(AcquireCommand attempt) {
      repeat(attempt);
    }

    private void repeat(AcquireCommand attempt) {
      if (attempt == headAttemptInFlight()) {
        schedule.clear();
        attemptNow();
      }
    }

    private void reportFailure(AcquireCommand attempt, StoreFailure failure) {
      lastResponse = lastResponse.withFailure(engine.now(), failure);
      AcquireRequest affected =
          failure.isTransient()
              ? recordRefusal(attempt, Nanos.NEVER, 0)
              : recordPermanentFailure(attempt);
      if (affected != null) {
        affected.onStoreFailure(failure);
      }
      sendDueAttempts();
    }

    /** Schedules the next attempt, and returns the head if the refusal applies to it. */
    private @Nullable AcquireRequest recordRefusal(
        AcquireCommand attempt, long maxDelay, long queueGap) {
      onUnsuccessful(attempt);
      AcquireRequest head = head();
      if (head == null || attempt != headAttemptInFlight()) {
        return null;
      }
      contended = true;
      refusedSequence = sequence;
      // Polling protects later waiters from the head's retry spec, and keeps a queue entry alive.
      boolean polls = waiters.size() > 1 || usesStoreQueue(head);
      schedule.onRefused(
          engine.now(),
          polls ? Math.min(maxDelay, AttemptSchedule.POLL_INTERVAL) : maxDelay,
          queueGap);
      if (!refusalApplies(attempt.request(), head)) {
        schedule.attemptBy(engine.now());
        return null;
      }
      joinStoreQueueSoon(head);
      return head;
    }

    /** Returns the attempt's own request, the only one to fail: its options may be the cause. */
    private AcquireRequest recordPermanentFailure(AcquireCommand attempt) {
      onUnsuccessful(attempt);
      if (attempt == headAttemptInFlight()) {
        schedule.clear();
        refusedSequence = 0;
        if (attempt.request() != head()) {
          schedule.attemptBy(engine.now());
        }
      }
      return attempt.request();
    }

    private void onUnsuccessful(AcquireCommand attempt) {
      window.close();
      markWaitingAfterRefusal();
      // With a single key, it is clear which key is busy, and all overlapping queues need it.
      boolean conclusive = lastResponse.isBusy() && keys.size() == 1;
      arbiter.onRefused(WaitQueue.this, attempt.requestedAt(), conclusive);
    }

    private boolean hasCurrentLease(AcquireCommand attempt) {
      return headAttempt != null && headAttempt.lease() == attempt.lease();
    }

    private void subscribeToWakeUps() {
      if (admittedWaiters > 0) {
        if (wakeUps == null) {
          wakeUps = new WakeUpSubscription(engine, WaitQueue.this);
        }
        wakeUps.ensureSubscribed();
      }
    }
  }

  /** An attempt within the shared window. If it fails, the queue returns to head attempts. */
  private final class ConcurrentAttempt implements AcquireCommand.Handler {

    private final AcquireCommand command;
    private AcquireRequest waiter;

    ConcurrentAttempt(AcquireRequest waiter, @Nullable LeaseCommand<Boolean> source) {
      this.waiter = waiter;
      this.command = newCommand(this, openLease(waiter), waiter, false, source);
    }

    void start() {
      concurrentAttempts.put(waiter, this);
      command.start(waiter.options().ttl());
    }

    void abandon() {
      command.abandon();
    }

    /** Continues for the next permit waiter, after its own waiter was served in another way. */
    void reassignOrAbandon() {
      AcquireRequest next = waiter.isReader() ? null : firstWithoutAttempt(waiter.permits());
      if (next == null) {
        abandon();
      } else {
        waiter = next;
        concurrentAttempts.put(next, this);
      }
    }

    @Override
    public boolean onGranted(AcquireCommand attempt, OptionalLong fencingToken) {
      if (attempt.isExpired()) {
        onFailure(attempt, Failures.timeout(engine.commandTimeout()));
        return false;
      }
      if (!concurrentAttempts.remove(waiter, this)) {
        return false;
      }
      // Permits are served in FIFO order, whichever attempt obtained them.
      AcquireRequest recipient = waiter.isReader() ? waiter : requireNonNull(head());
      if (HandOffPolicy.isInterchangeable(attempt.options(), recipient.options())) {
        serve(recipient, attempt, fencingToken);
      } else {
        attempt.lease().removeRequester(WaitQueue.this); // Transfers the permit to the head.
      }
      return true;
    }

    @Override
    public void onRefused(AcquireCommand attempt, Grant.Busy busy) {
      lastResponse = LastResponse.busy(engine.now(), busy.remaining().orElse(null));
      if (attempt.isTransfer()) {
        window.onTransferRefused();
      }
      closeWindow();
      sendDueAttempts();
    }

    @Override
    public void onFailure(AcquireCommand attempt, StoreFailure failure) {
      lastResponse = lastResponse.withFailure(engine.now(), failure);
      closeWindow();
      if (!failure.isTransient()) {
        attempt.request().onStoreFailure(failure);
      }
      sendDueAttempts();
    }

    @Override
    public void onGrantRevoked(AcquireCommand attempt) {
      closeWindow();
      sendDueAttempts();
    }

    private void closeWindow() {
      window.close();
      markWaitingAfterRefusal();
      if (concurrentAttempts.remove(waiter, this)) {
        contended = true;
        if (!schedule.isInFlight() && !requireNonNull(head()).wasQueuedBefore(refusedSequence)) {
          schedule.attemptBy(engine.now());
        }
      }
      abandon();
    }
  }
}
