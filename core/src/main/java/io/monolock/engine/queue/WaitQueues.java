// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.LockActivity;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.lease.LeaseListener;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Owns the wait queues of a locker, and routes released keys to them. */
public final class WaitQueues implements LeaseListener {

  private final EngineContext engine;
  private final Duration turn;
  private final boolean approximatePermitOrder;
  private final WaitLimits limits;
  private final FairView fairView;
  private final RecentSlices recentSlices = new RecentSlices();
  private final RecentContention recentContention = new RecentContention();
  private final LeaseRegistry leases;
  private final OverlapArbiter arbiter;

  // Separate throttles, so that retries for busy keys do not delay requests for free keys.
  private final AttemptThrottle firstAttempts;
  private final AttemptThrottle retries;

  /** All queues except private ones, which are reachable through their request. */
  private final Map<LockKeys, WaitQueue> queues = new HashMap<>();

  /** Modified under the engine lock, but concurrent so that it can be traversed without it. */
  private final Set<AcquireSubscription> pendingRequests = ConcurrentHashMap.newKeySet();

  private long sequence;

  /** Creates the queues and the lease registry that reports to them, without the engine lock. */
  public WaitQueues(
      EngineContext engine, Duration turn, boolean approximatePermitOrder, WaitLimits limits) {
    this.engine = engine;
    this.turn = turn;
    this.approximatePermitOrder = approximatePermitOrder;
    this.limits = limits;
    this.fairView = new FairView(engine.store());
    this.leases = new LeaseRegistry(engine, this);
    this.arbiter = new OverlapArbiter(engine.timers(), this::singleKeyQueue);
    this.firstAttempts = new AttemptThrottle(engine.timers());
    this.retries = new AttemptThrottle(engine.timers());
  }

  public LeaseRegistry leases() {
    return leases;
  }

  public int size() {
    return queues.size();
  }

  EngineContext engine() {
    return engine;
  }

  Duration turn() {
    return turn;
  }

  PermitWindow newPermitWindow() {
    return new PermitWindow(
        approximatePermitOrder ? PermitWindow.FOR_APPROXIMATE_ORDER : PermitWindow.FOR_FIFO_ORDER);
  }

  WaitLimits limits() {
    return limits;
  }

  OverlapArbiter arbiter() {
    return arbiter;
  }

  AttemptThrottle throttle(boolean firstAttempt) {
    return firstAttempt ? firstAttempts : retries;
  }

  FairView fairView() {
    return fairView;
  }

  RecentContention recentContention() {
    return recentContention;
  }

  RecentSlices recentSlices() {
    return recentSlices;
  }

  /** Returns an increasing number that orders requests and attempts more finely than the clock. */
  long nextSequence() {
    return ++sequence;
  }

  void register(AcquireSubscription request) {
    pendingRequests.add(request);
  }

  void unregister(AcquireSubscription request) {
    pendingRequests.remove(request);
  }

  WaitQueue queueFor(AcquireRequest request) {
    return request.isSingleAttempt() || request.token() != null
        ? new WaitQueue(this, request)
        : queues.computeIfAbsent(request.keys(), keys -> new WaitQueue(this, request));
  }

  void remove(WaitQueue queue) {
    queues.remove(queue.keys(), queue);
    arbiter.remove(queue);
    firstAttempts.remove(queue);
    retries.remove(queue);
  }

  /** Returns whether a single attempt must be refused locally because waiters come first. */
  boolean wouldOvertakeWaiter(AcquireRequest request) {
    LockKeys keys = request.keys();
    WaitQueue queue = request.token() == null ? queues.get(keys) : null;
    return (queue != null && queue.isContended())
        || (arbiter.hasStarvingWaiter(keys) && !leases.holdsAny(request.token(), keys));
  }

  /** Returns the remaining TTL of the keys' holder, if a queue knows it. */
  @Nullable Duration retryAfter(LockKeys keys) {
    WaitQueue queue = queues.get(keys);
    return queue == null ? null : queue.lastResponse().retryAfter(engine.now());
  }

  @Override
  public boolean canHandOff(Hold released) {
    WaitQueue queue = queues.get(released.keys());
    return queue != null && !engine.isClosed() && queue.canHandOff(released);
  }

  @Override
  public void handOff(Hold released) {
    requireNonNull(queues.get(released.keys())).handOff(released);
  }

  @Override
  public boolean tryTransfer(LeaseCommand<Boolean> release) {
    recordSlice(release.keys(), release.lease());
    WaitQueue queue = queues.get(release.keys());
    return queue != null && !engine.isClosed() && queue.tryTransfer(release);
  }

  @Override
  public void onKeysFreed(LockKeys keys, @Nullable Lease owner) {
    List<WaitQueue> chosen = arbiter.onKeysFreed(keys);
    WaitQueue sameKeys = queues.get(keys);
    recordSlice(keys, owner);
    if (sameKeys != null) {
      sameKeys.onKeysFreed(owner);
    }
    chosen.forEach(WaitQueue::attemptNow);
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

  // The remaining methods are called without the engine lock and take it once per request.

  /** Fails all pending requests, oldest first. */
  public void closeAll() {
    pendingRequests.stream()
        .sorted(Comparator.comparingLong(AcquireSubscription::id))
        .forEach(request -> engine.lock().run(request::onLockerClosed));
  }

  /** Returns the acquisitions that are waiting. */
  public List<LockActivity> activity() {
    return pendingRequests.stream()
        .flatMap(request -> engine.lock().call(request::activity).stream())
        .toList();
  }
}
