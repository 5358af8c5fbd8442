// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscription;
import reactor.core.publisher.Operators;

/**
 * Accumulates demand until the real subscription arrives. Thread-safe.
 *
 * <p>Reactor's equivalent forwards a cancellation only after its first {@code request} call has
 * returned, so it cannot cancel a source that emits endlessly on the requesting thread.
 */
final class DeferredSubscription implements Subscription {

  private static final AtomicReferenceFieldUpdater<DeferredSubscription, @Nullable Subscription>
      DELEGATE =
          AtomicReferenceFieldUpdater.newUpdater(
              DeferredSubscription.class, Subscription.class, "delegate");
  private static final AtomicLongFieldUpdater<DeferredSubscription> PENDING_DEMAND =
      AtomicLongFieldUpdater.newUpdater(DeferredSubscription.class, "pendingDemand");

  @SuppressWarnings("UnusedVariable") // accessed through PENDING_DEMAND
  private volatile long pendingDemand;

  private volatile @Nullable Subscription delegate;

  void set(Subscription subscription) {
    if (Operators.setOnce(DELEGATE, this, subscription)) {
      forwardPendingDemand(subscription);
    }
  }

  @Override
  public void request(long n) {
    Subscription subscription = delegate;
    if (subscription != null) {
      subscription.request(n);
    } else if (Operators.validate(n)) {
      PENDING_DEMAND.accumulateAndGet(this, n, Operators::addCap);
      subscription = delegate;
      if (subscription != null) {
        forwardPendingDemand(subscription);
      }
    }
  }

  @Override
  public void cancel() {
    Operators.terminate(DELEGATE, this);
  }

  private void forwardPendingDemand(Subscription subscription) {
    long n = PENDING_DEMAND.getAndSet(this, 0);
    if (n > 0) {
      subscription.request(n);
    }
  }
}
