// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.StoreFailure;
import java.time.Duration;

/**
 * Checks that a lock has survived a failover, and retries until the store responds or the hold
 * ends.
 *
 * <p>The check is an extension to the hold's current deadline. That also repairs a key whose last
 * extension was not replicated, and does not make the lock last longer.
 */
final class OwnershipCheck extends ExtendCommand {

  private static final Duration RETRY_DELAY = Duration.ofMillis(250);

  private final EngineContext engine;
  private final Hold hold;

  OwnershipCheck(EngineContext engine, Hold hold) {
    super(hold.lease(), hold.keys(), ttlCovering(hold.remaining()), hold.context());
    this.engine = engine;
    this.hold = hold;
  }

  /** Inverts {@code Grant.trustedFor}, rounding down so as not to exceed the original TTL. */
  private static Duration ttlCovering(Duration remaining) {
    return Duration.ofMillis(remaining.plusMillis(2).toNanos() / 990_000);
  }

  void start() {
    startTimeout();
    lease().submit(this);
  }

  @Override
  protected void onResponse(Boolean owned) {
    if (!owned) {
      hold.onOwnershipDenied(requestedAt());
    }
  }

  @Override
  protected void onFailure(StoreFailure failure) {
    if (failure.isTransient()) {
      engine.timers().after(RETRY_DELAY, hold::verify);
    }
  }
}
