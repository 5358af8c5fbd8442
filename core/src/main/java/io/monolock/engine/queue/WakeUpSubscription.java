// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.EngineLock;
import io.monolock.store.LockKeys;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.Disposables;

/** A place's subscription to the store's hints that its keys may be free. */
final class WakeUpSubscription {

  private static final Logger LOG = LoggerFactory.getLogger(WakeUpSubscription.class);

  private final EngineContext engine;
  private final LockKeys keys;
  private final Place place;
  private final String token;
  private final Disposable.Swap subscription = Disposables.swap();

  private boolean subscribed;
  private boolean terminated;
  private boolean cancelled;
  private boolean awaitingFirstSignal;
  private boolean terminationLogged;

  /** Whether an attempt is sent once the store has the subscription, and so covers its signals. */
  private volatile boolean attemptFollows;

  WakeUpSubscription(Place place, String token) {
    this.engine = place.queue().engine();
    this.keys = place.queue().keys();
    this.place = place;
    this.token = token;
  }

  /**
   * Subscribes, unless that has been done.
   *
   * @param beforeAttempt whether this transition goes on to send an attempt
   */
  void subscribe(boolean beforeAttempt) {
    if (!subscribed) {
      subscribed = true;
      terminated = false;
      awaitingFirstSignal = true;
      attemptFollows = beforeAttempt;
      engine.lock().afterUnlock(this::subscribeToStore);
    }
  }

  /** Allows a new subscription if the store has terminated the stream, once per attempt. */
  void onAttemptStarted() {
    subscribed &= !terminated;
  }

  void cancel() {
    cancelled = true;
    engine.lock().afterUnlock(subscription::dispose);
  }

  /** Runs without the engine lock. */
  private void subscribeToStore() {
    EngineLock lock = engine.lock();
    try {
      subscription.replace(
          engine
              .store()
              .wakeUps(keys, token)
              .subscribe(
                  changed -> lock.run(this::onSignal),
                  error -> lock.run(() -> onTerminated(error)),
                  () -> lock.run(() -> onTerminated(null))));
    } catch (Throwable e) {
      lock.run(() -> onTerminated(e));
    }
    attemptFollows = false;
  }

  private void onSignal() {
    boolean initial = awaitingFirstSignal;
    awaitingFirstSignal = false;
    if (!cancelled && !attemptFollows) {
      place.queue().onWakeUp(place, initial);
    }
  }

  private void onTerminated(@Nullable Throwable error) {
    terminated = true;
    if (!terminationLogged) {
      terminationLogged = true;
      engine
          .lock()
          .afterUnlock(
              () ->
                  LOG.warn(
                      "Wake-ups for {} have stopped; resubscribing after the next attempt",
                      keys,
                      error));
    }
  }
}
