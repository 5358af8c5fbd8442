// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.lease.LeaseListener;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.multikey.OverlapArbiter;
import io.monolock.engine.multikey.OverlappingQueue;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;

/**
 * The entry point for one locker. It tracks the pending calls, owns the wait queues and what they
 * share, and routes released keys to them.
 */
public final class WaitQueues implements LeaseListener {

  private final EngineContext engine;
  private final LeaseRegistry leases;
  private final OverlapArbiter arbiter;
  private final Duration turn;
  private final boolean approximatePermitOrder;
  private final WaitLimits limits;
  private final FairView fairView;
  private final RecentSlices recentSlices = new RecentSlices();
  private final RecentContention recentContention = new RecentContention();

  // Separate throttles, so that retries for busy keys do not delay requests for free keys, and
  // neither delay single attempts and the nested calls of holders.
  private final AttemptThrottle highPriorityAttempts;
  private final AttemptThrottle firstAttempts;
  private final AttemptThrottle retries;

  /** Modified under the engine lock, but concurrent so that it can be traversed without it. */
  private final Set<Call> pending = ConcurrentHashMap.newKeySet();

  /** All queues except private ones, which are reachable through their waiter. */
  private final Map<LockKeys, WaitQueue> queues = new HashMap<>();

  private long sequence;

  /** Creates the queues and the lease registry that reports to them, without the engine lock. */
  public WaitQueues(
      EngineContext engine, Duration turn, boolean approximatePermitOrder, WaitLimits limits) {
    this.engine = engine;
    this.leases = new LeaseRegistry(engine, this);
    this.arbiter = new OverlapArbiter(engine.timers(), this::singleKeyQueue);
    this.turn = turn;
    this.approximatePermitOrder = approximatePermitOrder;
    this.limits = limits;
    this.fairView = new FairView(engine.store());
    this.highPriorityAttempts = new AttemptThrottle(engine.timers(), leases.refreshThrottle());
    this.firstAttempts = new AttemptThrottle(engine.timers(), leases.refreshThrottle());
    this.retries = new AttemptThrottle(engine.timers(), leases.refreshThrottle());
  }

  EngineContext engine() {
    return engine;
  }

  public LeaseRegistry leases() {
    return leases;
  }

  OverlapArbiter arbiter() {
    return arbiter;
  }

  Duration turn() {
    return turn;
  }

  boolean isPermitOrderApproximate() {
    return approximatePermitOrder;
  }

  WaitLimits limits() {
    return limits;
  }

  FairView fairView() {
    return fairView;
  }

  RecentSlices recentSlices() {
    return recentSlices;
  }

  RecentContention recentContention() {
    return recentContention;
  }

  AttemptThrottle firstAttempts(WaitLimits.Priority priority) {
    return priority == WaitLimits.Priority.HIGH ? highPriorityAttempts : firstAttempts;
  }

  AttemptThrottle retries() {
    return retries;
  }

  /** Returns an increasing number that orders calls and attempts more finely than the clock. */
  long nextSequence() {
    return ++sequence;
  }

  // Calls. The public methods are called without the engine lock.

  /**
   * Returns a subscription that starts to acquire when the subscriber signals demand.
   *
   * @param store the view of the store for the requested lock mode
   * @param emptyIfBusy whether to make a single attempt and complete empty if the keys are busy
   * @param handleFactory wraps the hold on delivery, under the engine lock
   */
  public Subscription newCall(
      Acquisition acquisition,
      LockStore store,
      boolean emptyIfBusy,
      Function<Hold, Lock> handleFactory,
      CoreSubscriber<? super Lock> subscriber) {
    return new Call(this, acquisition, store, emptyIfBusy, handleFactory, subscriber);
  }

  /** Fails the pending calls to which the locker is closed, oldest first. */
  public void failPendingCalls() {
    pending.stream()
        .sorted(Comparator.comparingLong(Call::id))
        .forEach(call -> engine.lock().run(call::failIfLockerClosed));
  }

  /** Returns the calls that are waiting. */
  public List<LockActivity> activity() {
    return pending.stream().flatMap(call -> engine.lock().call(call::activity).stream()).toList();
  }

  /** Tracks a call and returns null, or returns the error if there is no room for it. */
  @Nullable LockStoreException tryAddCall(Call call) {
    LockStoreException overload = limits.tryAddCall(call.keys(), call.priority());
    if (overload == null) {
      pending.add(call);
    }
    return overload;
  }

  void onCallEnded(Call call) {
    pending.remove(call);
    limits.removeCall(call.priority());
  }

  // Queues

  public int size() {
    return queues.size();
  }

  /** Returns whether a call for these key sets would queue behind another one. */
  boolean isAwaited(List<LockKeys> parts) {
    for (LockKeys part : parts) {
      WaitQueue queue = queues.get(part);
      if (queue != null && queue.head() != null) {
        return true;
      }
    }
    return false;
  }

  WaitQueue queueFor(Waiter waiter) {
    return waiter.call().isSingleAttempt() || waiter.call().suppliedToken() != null
        ? new WaitQueue(this, waiter)
        : queues.computeIfAbsent(waiter.keys(), keys -> new WaitQueue(this, waiter));
  }

  void onRetired(WaitQueue queue) {
    queues.remove(queue.keys(), queue);
    arbiter.remove(queue);
    highPriorityAttempts.remove(queue);
    firstAttempts.remove(queue);
    retries.remove(queue);
  }

  /**
   * Returns whether a single attempt must be refused locally because waiters come first. If they
   * wait for the store, only the attempt itself can tell whether the outage is over.
   */
  boolean wouldOvertakeWaiter(Waiter attempt) {
    LockKeys keys = attempt.keys();
    String token = attempt.call().suppliedToken();
    WaitQueue queue = token == null ? queues.get(keys) : null;
    return (queue != null && queue.isContended() && !queue.isStoreFailing())
        || (arbiter.hasStarvingWaiter(keys) && !leases.holdsAny(token, keys));
  }

  /** Returns the remaining TTL of the keys' holder, if a queue knows it. */
  @Nullable Duration retryAfter(LockKeys keys) {
    WaitQueue queue = queues.get(keys);
    return queue == null ? null : queue.lastResponse().retryAfter(engine.now());
  }

  @Override
  public void onRefreshAnswered() {
    highPriorityAttempts.onRefreshAnswered();
    firstAttempts.onRefreshAnswered();
    retries.onRefreshAnswered();
  }

  // Released keys

  @Override
  public boolean canHandOff(Hold released) {
    WaitQueue queue = queues.get(released.keys());
    return queue != null && !engine.isClosed() && queue.handOff().canHandOff(released);
  }

  @Override
  public void handOff(Hold released) {
    requireNonNull(queues.get(released.keys())).serveWithLeaseOf(released);
  }

  @Override
  public boolean tryTransfer(LeaseCommand<Boolean> release) {
    recordSlice(release.keys(), release.lease());
    WaitQueue queue = queues.get(release.keys());
    return queue != null && !engine.isClosed() && queue.handOff().tryTransfer(release);
  }

  @Override
  public void onKeysFreed(LockKeys keys, @Nullable Lease owner) {
    List<OverlappingQueue> chosen = arbiter.onKeysFreed(keys);
    WaitQueue sameKeys = queues.get(keys);
    recordSlice(keys, owner);
    if (sameKeys != null) {
      sameKeys.onKeysFreed(owner);
    }
    chosen.forEach(OverlappingQueue::attemptNow);
    if (keys.size() > 1) {
      for (String key : keys.asList()) {
        WaitQueue queue = singleKeyQueue(key);
        if (queue != null) {
          queue.attemptNow();
        }
      }
    }
  }

  /** Called when a release is sent and when it ends, as a caller may ask again after either. */
  private void recordSlice(LockKeys keys, @Nullable Lease owner) {
    if (owner != null && owner.isExclusive()) {
      // A locker that had to queue has no claim to overtake the waiters behind it.
      long startedAt = owner.endsTurn() ? RecentSlices.OVER : owner.sliceStartedAt();
      recentSlices.onReleased(keys, startedAt, engine.now());
    }
  }

  private @Nullable WaitQueue singleKeyQueue(String key) {
    return queues.get(LockKeys.of(key));
  }
}
