// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockOptions;
import io.monolock.engine.lease.Acquisition;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Nanos;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import java.time.Duration;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** One call to {@code acquire} or {@code tryAcquire}: what the requests for its parts share. */
final class Call {

  private final EngineContext engine;
  private final Acquisition acquisition;
  private final LockStore store;
  private final Executor callbacks;
  private final boolean singleAttempt;

  private long startedAt;
  private long arrival;
  private int attempts;
  private long busyTime;
  private boolean hasWaited;
  private boolean missedReply;
  private boolean delivered;

  /** Must be called without the engine lock. */
  Call(EngineContext engine, Acquisition acquisition, LockStore store, boolean singleAttempt) {
    this.engine = engine;
    this.acquisition = acquisition;
    this.store = store;
    this.callbacks = engine.callbacks().forSubscriber();
    this.singleAttempt = singleAttempt;
  }

  void start(long sequence) {
    startedAt = engine.now();
    arrival = sequence;
  }

  LockKeys keys() {
    return acquisition.keys();
  }

  @Nullable String suppliedToken() {
    return acquisition.options().token().orElse(null);
  }

  /** Returns the view of the store for the requested lock mode. */
  LockStore store() {
    return store;
  }

  Executor callbacks() {
    return callbacks;
  }

  boolean isSingleAttempt() {
    return singleAttempt;
  }

  long startedAt() {
    return startedAt;
  }

  /** Returns the sequence number that orders all calls of the locker by age. */
  long arrival() {
    return arrival;
  }

  Duration waited() {
    return Duration.ofNanos(engine.now() - startedAt);
  }

  long waitDeadline() {
    return Nanos.after(startedAt, acquisition.options().waitAtMost());
  }

  /** Returns until when a single attempt is repeated after a transient store error. */
  long storeRetryDeadline() {
    LockOptions options = acquisition.options();
    long limit = options.waitForStore().toNanos();
    if (!options.holdAtLeast().isZero()) {
      // Another instance's key lasts this long. The other half allows for clock skew.
      long keyLifetime = Math.min(options.holdAtLeast().toNanos(), options.ttl().toNanos());
      limit = Math.min(limit, keyLifetime / 2);
    }
    return Nanos.sum(startedAt, limit);
  }

  /** Returns whether the caller would wait for the store to recover. */
  boolean waitsForStore() {
    return !singleAttempt || engine.now() < storeRetryDeadline();
  }

  int attempts() {
    return attempts;
  }

  void countAttempt() {
    attempts++;
  }

  /** Returns how long the call has waited for earlier parts because they were busy. */
  long busyTime() {
    return busyTime;
  }

  void addBusyTime(long nanos) {
    busyTime += nanos;
  }

  void onWaiting() {
    if (!hasWaited) {
      hasWaited = true;
      engine.observer().waiting(acquisition.id(), keys());
    }
  }

  /** Returns whether the call last gave its parts back because a reply was late. */
  boolean hasMissedReply() {
    return missedReply;
  }

  void setMissedReply(boolean missed) {
    missedReply = missed;
  }

  boolean isDelivered() {
    return delivered;
  }

  void onDelivered() {
    delivered = true;
  }
}
