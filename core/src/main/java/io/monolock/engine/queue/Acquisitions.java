// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.LockStore;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;

/** Starts the acquisitions of a locker, and tracks them until they end. Thread-safe. */
public final class Acquisitions {

  private final EngineContext engine;
  private final WaitQueues queues;

  /** Modified under the engine lock, but concurrent so that it can be traversed without it. */
  private final Set<AcquireSubscription> pending = ConcurrentHashMap.newKeySet();

  public Acquisitions(EngineContext engine, WaitQueues queues) {
    this.engine = engine;
    this.queues = queues;
  }

  /**
   * Returns a subscription that starts to acquire when the subscriber signals demand.
   *
   * @param store the view of the store for the requested lock mode
   * @param emptyIfBusy whether to make a single attempt and complete empty if the keys are busy
   * @param handleFactory wraps the hold on delivery, under the engine lock
   */
  public Subscription newSubscription(
      Acquisition acquisition,
      LockStore store,
      boolean emptyIfBusy,
      Function<Hold, Lock> handleFactory,
      CoreSubscriber<? super Lock> subscriber) {
    return new AcquireSubscription(
        queues, pending, acquisition, store, emptyIfBusy, handleFactory, subscriber);
  }

  /** Fails all pending acquisitions, oldest first. */
  public void closeAll() {
    pending.stream()
        .sorted(Comparator.comparingLong(AcquireSubscription::id))
        .forEach(subscription -> engine.lock().run(subscription::onLockerClosed));
  }

  /** Returns the acquisitions that are waiting. */
  public List<LockActivity> activity() {
    return pending.stream()
        .flatMap(subscription -> engine.lock().call(subscription::activity).stream())
        .toList();
  }
}
