// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.engine.lease.ExtendCommand;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.runtime.DirectMono;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.ResultSubscription;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Mono;

/**
 * One subscription to {@code Lock.extend}. The response moves the deadline at once, even if the
 * callback scheduler is busy. Instance methods run under the engine lock.
 */
final class ExtendSubscription extends ResultSubscription<Void> {

  private final Hold hold;
  private final LockKeys keys;
  private final Duration ttl;

  static Mono<Void> mono(EngineContext engine, Hold hold, LockKeys keys, Duration ttl) {
    if (!hold.keys().asSet().containsAll(keys.asSet())) {
      throw new IllegalArgumentException(
          "keys to extend must be among those of the lock, " + hold.keys() + ", was " + keys);
    }
    Duration validTtl = LockOptions.of(ttl).ttl();
    return new DirectMono<>(
        subscriber ->
            subscriber.onSubscribe(
                new ExtendSubscription(engine, hold, keys, validTtl, subscriber)));
  }

  private ExtendSubscription(
      EngineContext engine,
      Hold hold,
      LockKeys keys,
      Duration ttl,
      CoreSubscriber<? super Void> subscriber) {
    super(engine, subscriber);
    this.hold = hold;
    this.keys = keys;
    this.ttl = ttl;
  }

  @Override
  protected void start() {
    if (!failIfLost()) {
      setTimeout(hold.remaining(), this::failIfLost);
      Command command = new Command();
      command.startTimeout();
      hold.extend(command);
    }
  }

  private boolean failIfLost() {
    LockLostException loss = hold.loss();
    if (loss != null) {
      fail(loss);
    }
    return loss != null;
  }

  private final class Command extends ExtendCommand {

    Command() {
      super(hold.lease(), keys, ttl, hold.context());
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (!owned) {
        hold.onOwnershipDenied(requestedAt());
      } else if (keys.equals(hold.keys())) {
        hold.onExtended(requestedAt(), ttl);
      }
      if (failIfLost()) {
        return;
      }
      if (owned) {
        complete(null);
      } else {
        onFailure(timeoutFailure()); // A later command has confirmed the lock, so this is stale.
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      ExtendSubscription.this.fail(Failures.forCaller("extend", hold.keys(), failure));
    }
  }
}
