// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.EngineLock;
import io.monolock.store.WaiterToken;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.util.context.Context;

/** A wait queue's subscription to the store's hints that its keys may be free. */
final class WakeUpSubscription {

  private static final Logger LOG = LoggerFactory.getLogger(WakeUpSubscription.class);

  private final EngineContext engine;
  private final WaitQueue queue;
  private final Disposable.Swap subscription = Disposables.swap();

  private boolean subscribed;
  private boolean awaitingFirstSignal;
  private boolean terminationLogged;

  WakeUpSubscription(EngineContext engine, WaitQueue queue) {
    this.engine = engine;
    this.queue = queue;
  }

  /** Subscribes, or subscribes again if the store has terminated the stream. */
  void ensureSubscribed() {
    if (!subscribed) {
      subscribed = true;
      awaitingFirstSignal = true;
      engine.lock().afterUnlock(this::subscribe);
    }
  }

  void cancel() {
    engine.lock().afterUnlock(subscription::dispose);
  }

  /** Runs without the engine lock. */
  private void subscribe() {
    EngineLock lock = engine.lock();
    String token = queue.token();
    try {
      subscription.replace(
          engine
              .store()
              .wakeUps(queue.keys())
              .contextWrite(token == null ? Context.empty() : WaiterToken.context(token))
              .subscribe(
                  keys -> lock.run(this::onSignal),
                  error -> lock.run(() -> onTerminated(error)),
                  () -> lock.run(() -> onTerminated(null))));
    } catch (Throwable e) {
      lock.run(() -> onTerminated(e));
    }
  }

  private void onSignal() {
    boolean initial = awaitingFirstSignal;
    awaitingFirstSignal = false;
    queue.onWakeUp(initial);
  }

  private void onTerminated(@Nullable Throwable error) {
    subscribed = false;
    if (!terminationLogged) {
      terminationLogged = true;
      engine
          .lock()
          .afterUnlock(
              () ->
                  LOG.warn(
                      "Wake-ups for {} have stopped; resubscribing after the next attempt",
                      queue.keys(),
                      error));
    }
  }
}
