// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.LockLostException.Reason;
import io.monolock.LockStoreException;
import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Refreshes a hold periodically, one command at a time. A failed refresh is retried until the
 * hold's deadline. {@link RefreshPolicy} decides the timing.
 */
final class Renewal {

  private final EngineContext engine;
  private final Hold hold;

  /** The time that replaces the end of {@code maxHold}, if any. */
  private long ownLimit = Nanos.NEVER;

  private boolean active;
  private long refreshedAt;
  private int consecutiveFailures;
  private boolean limitedByMaxHold;
  private @Nullable LockStoreException lastError;
  private TimerWheel.@Nullable Timeout timer;
  private @Nullable RefreshCommand inFlight;

  Renewal(EngineContext engine, Hold hold, long confirmedAt) {
    this.engine = engine;
    this.hold = hold;
    this.refreshedAt = confirmedAt;
  }

  void start() {
    if (!active) {
      active = true;
      if (inFlight == null) {
        scheduleNextRefresh();
      }
    }
  }

  void stop() {
    active = false;
    engine.timers().cancel(timer);
  }

  boolean hasOwnLimit() {
    return ownLimit != Nanos.NEVER;
  }

  void limitTo(long time) {
    ownLimit = time;
    if (limitedByMaxHold && active) {
      // The last refresh was shortened, so its lease may end before the next one is due.
      engine.timers().cancel(timer);
      refresh();
    }
  }

  boolean isFailing() {
    return consecutiveFailures > 0;
  }

  /** Returns the most informative error since the last successful refresh. */
  @Nullable LockStoreException lastError() {
    return lastError;
  }

  /** Explains why the hold has reached its deadline. */
  Reason reasonForExpiry() {
    if (limitedByMaxHold) {
      return Reason.MAX_HOLD;
    }
    if (Failures.isErrorReply(lastError)) {
      return Reason.REFUSED;
    }
    return lastError != null || inFlight != null ? Reason.UNREACHABLE : Reason.EXPIRED;
  }

  private long ttlNanos() {
    return hold.options().ttl().toNanos();
  }

  private void scheduleNextRefresh() {
    scheduleAt(RefreshPolicy.nextRefresh(refreshedAt, ttlNanos(), engine.random()));
  }

  private void scheduleAt(long time) {
    if (active) {
      timer = engine.timers().at(time, this::refresh);
    }
  }

  /** Refreshes even after a longer manual extension, because the response reveals a lost key. */
  private void refresh() {
    hold.expireIfDue();
    if (hold.hasEnded()) {
      return;
    }
    Duration ttl = refreshTtl();
    limitedByMaxHold = ttl.toNanos() < ttlNanos();
    inFlight = new RefreshCommand(ttl);
    inFlight.startTimeout(Duration.ofNanos(RefreshPolicy.period(ttlNanos())));
    hold.extend(inFlight);
  }

  /** Returns the TTL for a refresh, shortened so that the lock does not outlive its limit. */
  private Duration refreshTtl() {
    long remaining = (hasOwnLimit() ? ownLimit : hold.maxHoldEnd()) - engine.now();
    return remaining >= ttlNanos() || !hold.isDelivered()
        ? hold.options().ttl()
        : Duration.ofMillis(Math.max(1, NANOSECONDS.toMillis(remaining)));
  }

  private void onRefreshed(RefreshCommand command) {
    if (hold.isDelivered()) {
      engine.observer().refreshed(hold.id(), hold.keys());
    }
    refreshedAt = Math.max(refreshedAt, command.requestedAt());
    lastError = null;
    consecutiveFailures = 0;
    if (command == inFlight) {
      inFlight = null;
      scheduleNextRefresh();
    }
  }

  private void retry(RefreshCommand command, @Nullable LockStoreException error) {
    if (command != inFlight || hold.hasEnded()) {
      return;
    }
    inFlight = null;
    // An error reply says what to fix, so a later timeout does not replace it.
    if (Failures.isErrorReply(error) || !Failures.isErrorReply(lastError)) {
      lastError = error;
    }
    consecutiveFailures++;
    scheduleAt(engine.now() + RefreshPolicy.retryDelay(consecutiveFailures, ttlNanos()));
    if (error != null && hold.isDelivered()) {
      engine.observer().refreshFailed(hold.id(), hold.keys(), error);
    }
  }

  private final class RefreshCommand extends ExtendCommand {

    RefreshCommand(Duration ttl) {
      super(hold.lease(), hold.keys(), ttl, hold.context());
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (!owned) {
        hold.onOwnershipDenied(requestedAt());
        retry(this, null); // The hold survives if a later command has confirmed it.
      } else if (hold.onExtended(this)) {
        onRefreshed(this);
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      retry(this, Failures.forCaller("refresh", keys(), failure));
    }
  }
}
