// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.store.ExtendRequest;
import io.monolock.store.LockKeys;
import java.time.Duration;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** Extends the TTL of keys. The response says whether the token still owns all of them. */
public abstract class ExtendCommand extends LeaseCommand<Boolean> {

  private final EngineContext engine;
  private final Duration ttl;
  private final long requestedAt;
  private boolean subscribed;

  protected ExtendCommand(Lease lease, LockKeys keys, Duration ttl, Context context) {
    super(lease, Kind.EXTEND, keys, context);
    this.engine = lease.engine();
    this.ttl = ttl;
    this.requestedAt = engine.now();
  }

  public final Duration ttl() {
    return ttl;
  }

  public final long requestedAt() {
    return requestedAt;
  }

  @Override
  protected Mono<Boolean> call() {
    return lease().store().extend(new ExtendRequest(keys(), lease().token(), ttl));
  }

  @Override
  protected final void onSubscribed() {
    engine
        .lock()
        .run(
            () -> {
              subscribed = true;
              lease().sendUnblockedCommands();
            });
  }

  /**
   * A late extension has no effect on deleted keys, but would override the TTL that a release with
   * {@code holdAtLeast} sets.
   */
  @Override
  protected final boolean mayBeOvertaken() {
    return subscribed && lease().remainingMinimumHold(keys()).isZero();
  }
}
