// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import static java.util.Objects.requireNonNull;

import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Lease;
import io.monolock.engine.lease.LeaseCommand;
import io.monolock.engine.lease.LeaseListener;
import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.multikey.OverlapArbiter;
import io.monolock.engine.multikey.OverlappingQueue;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Owns the wait queues of a locker, and routes released keys to them. */
public final class WaitQueues implements LeaseListener {

  private final EngineContext engine;
  private final QueueContext context;
  private final OverlapArbiter arbiter;
  private final Consumer<WaitQueue> onRetired = this::remove;

  /** All queues except private ones, which are reachable through their request. */
  private final Map<LockKeys, WaitQueue> queues = new HashMap<>();

  /** Creates the queues and the lease registry that reports to them, without the engine lock. */
  public WaitQueues(
      EngineContext engine, Duration turn, boolean approximatePermitOrder, WaitLimits limits) {
    this.engine = engine;
    this.arbiter = new OverlapArbiter(engine.timers(), this::singleKeyQueue);
    this.context =
        new QueueContext(
            engine, new LeaseRegistry(engine, this), arbiter, turn, approximatePermitOrder, limits);
  }

  public LeaseRegistry leases() {
    return context.leases();
  }

  public int size() {
    return queues.size();
  }

  QueueContext context() {
    return context;
  }

  WaitQueue queueFor(Waiter waiter) {
    return waiter.call().isSingleAttempt() || waiter.call().suppliedToken() != null
        ? new WaitQueue(context, waiter, onRetired)
        : queues.computeIfAbsent(waiter.keys(), keys -> new WaitQueue(context, waiter, onRetired));
  }

  private void remove(WaitQueue queue) {
    queues.remove(queue.keys(), queue);
    arbiter.remove(queue);
    context.throttle(true).remove(queue);
    context.throttle(false).remove(queue);
  }

  /** Returns whether a single attempt must be refused locally because waiters come first. */
  boolean wouldOvertakeWaiter(Waiter attempt) {
    LockKeys keys = attempt.keys();
    String token = attempt.call().suppliedToken();
    WaitQueue queue = token == null ? queues.get(keys) : null;
    return (queue != null && queue.state().isContended())
        || (arbiter.hasStarvingWaiter(keys) && !leases().holdsAny(token, keys));
  }

  /** Returns the remaining TTL of the keys' holder, if a queue knows it. */
  @Nullable Duration retryAfter(LockKeys keys) {
    WaitQueue queue = queues.get(keys);
    return queue == null ? null : queue.state().lastResponse().retryAfter(engine.now());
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
      context.recentSlices().onReleased(keys, startedAt, engine.now());
    }
  }

  private @Nullable WaitQueue singleKeyQueue(String key) {
    return queues.get(LockKeys.of(key));
  }
}
