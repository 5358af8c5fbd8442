// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import io.monolock.LockOptions;
import io.monolock.engine.lease.PendingCleanups.Cleanup;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.StoreCommand;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Mono;

/**
 * Repeats a release, in case an acquisition or extension that was delayed in the network reached
 * the store after it.
 *
 * <p>The release is repeated after one second, after half the TTL, and when {@code holdAtLeast}
 * ends, and a failed repetition is retried. Only generated tokens are treated this way: another
 * process may have legitimately acquired the keys with a caller-supplied token in the meantime.
 * Keys that are detached meanwhile are left out.
 */
final class RepeatedRelease extends StoreCommand<Boolean> {

  private static final Logger LOG = LoggerFactory.getLogger(RepeatedRelease.class);
  private static final Duration DELAY = Duration.ofSeconds(1);

  private final EngineContext engine;
  private final Lease lease;
  private final Cleanup cleanup;
  private final LockKeys keys;
  private final Duration keepFor;

  static void schedule(Lease lease, LockKeys keys, boolean afterMinimumHold) {
    LockOptions options = lease.lastAcquisition().options();
    sendAfter(DELAY, lease, keys);
    sendAfter(options.initialTtl().dividedBy(2), lease, keys);
    if (afterMinimumHold) {
      // This one deletes the keys, after which no extension can take effect.
      sendAfter(lease.remainingMinimumHold(keys), lease, keys);
    }
  }

  private static void sendAfter(Duration delay, Lease lease, LockKeys keys) {
    sendAfter(delay, lease, lease.registry().cleanups().open(lease.token(), keys));
  }

  private static void sendAfter(Duration delay, Lease lease, Cleanup cleanup) {
    lease
        .engine()
        .timers()
        .after(
            delay,
            () ->
                cleanup
                    .keys()
                    .filter(keys -> !lease.isTokenInUse())
                    .ifPresent(keys -> new RepeatedRelease(lease, cleanup, keys).start()));
  }

  private void start() {
    send();
    startTimeout();
  }

  private RepeatedRelease(Lease lease, Cleanup cleanup, LockKeys keys) {
    super(lease.engine(), lease.lastAcquisition().context());
    this.engine = lease.engine();
    this.cleanup = cleanup;
    this.lease = lease;
    this.keys = keys;
    this.keepFor = lease.remainingMinimumHold(keys);
  }

  @Override
  protected Mono<Boolean> call() {
    return lease.store().release(new ReleaseRequest(keys, lease.token(), keepFor));
  }

  @Override
  protected void onResponse(Boolean owned) {
    if (owned) {
      lease.listener().onKeysFreed(keys, lease);
    }
  }

  @Override
  protected void onFailure(StoreFailure failure) {
    engine.lock().afterUnlock(() -> LOG.debug("Could not repeat the release of {}", keys, failure));
    if (failure.isTransient() && engine.now() < lease.latestExpiry()) {
      sendAfter(DELAY, lease, cleanup);
    }
  }
}
