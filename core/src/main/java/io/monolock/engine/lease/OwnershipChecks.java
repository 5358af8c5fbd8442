// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Nanos;
import io.monolock.engine.runtime.TimerWheel;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks that held locks have survived a failover or a restart, and retries until the store
 * responds or the hold ends. A hold has at most one check in flight and one waiting to be sent.
 *
 * <p>A check is an extension to the hold's current deadline. That also repairs a key whose last
 * extension was not replicated, and does not make the lock last longer.
 *
 * <p>Neither an outage nor a flapping link may crowd out the refreshes of many locks. Checks
 * therefore start with a small burst, and only a response sends further ones. If they all fail, the
 * next burst follows after a pause. Sweeps, which make all holds due, are spaced out too.
 */
final class OwnershipChecks {
  private static final int BURST = 32;
  private static final int MAX_IN_FLIGHT = 1_024;
  private static final long MIN_PAUSE = MILLISECONDS.toNanos(250);
  private static final long MAX_PAUSE = SECONDS.toNanos(2);

  private final EngineContext engine;
  private final LeaseRegistry leases;
  private final Set<Hold> due = new LinkedHashSet<>();
  private final Map<Hold, Check> inFlight = new HashMap<>();

  private TimerWheel.@Nullable Timeout burstTimer;
  private long changedAt = Nanos.PAST;

  private boolean isSweepScheduled;
  private long sweepPause = MIN_PAUSE;
  private long nextSweepAt = Nanos.PAST;

  OwnershipChecks(EngineContext engine, LeaseRegistry leases) {
    this.engine = engine;
    this.leases = leases;
  }

  void onPrimaryChanged() {
    changedAt = engine.now();
    scheduleSweep();
  }

  private void scheduleSweep() {
    if (!isSweepScheduled) {
      isSweepScheduled = true;
      engine.timers().at(Math.max(engine.now(), nextSweepAt), this::sweep);
    }
  }

  private void sweep() {
    long now = engine.now();
    boolean wasQuiet = nextSweepAt < now - MAX_PAUSE;
    isSweepScheduled = false;
    engine.timers().cancel(burstTimer);
    sweepPause = wasQuiet ? MIN_PAUSE : Math.min(2 * sweepPause, MAX_PAUSE);
    nextSweepAt = now + sweepPause;
    if (due.size() > MAX_IN_FLIGHT) {
      scheduleSweep(); // Visiting all holds again would only delay the last sweep.
      sendDue(BURST);
    } else {
      engine.lock().afterUnlock(() -> leases.forEachHold(this::check));
    }
  }

  /** Checks a hold whose latest confirmation may have come from a former primary. */
  void checkIfChangedSince(Hold hold, long requestedAt) {
    if (changedAt >= requestedAt) {
      check(hold);
    }
  }

  private void check(Hold hold) {
    Check earlier = inFlight.get(hold);
    if (earlier != null) {
      earlier.isOutdated = true;
    } else {
      due.add(hold);
      sendDue(BURST - inFlight.size());
    }
  }

  private void sendDue(int count) {
    int limit = Math.min(inFlight.size() + count, MAX_IN_FLIGHT);
    while (inFlight.size() < limit && !due.isEmpty()) {
      Hold hold = due.iterator().next();
      due.remove(hold);
      if (hold.isValid() && !hold.hasDeadlineConfirmedAfter(changedAt)) {
        Check check = new Check(hold);
        inFlight.put(hold, check);
        check.startTimeout();
        hold.lease().submit(check);
      }
    }
  }

  /** Waits as long as the store has been failing, which doubles the pause with each burst. */
  private void scheduleBurst() {
    if (burstTimer == null || !burstTimer.isDueBy(Nanos.NEVER)) {
      long now = engine.now();
      long pause = Math.max(sweepPause, Math.min(now - changedAt, MAX_PAUSE));
      burstTimer = engine.timers().at(now + pause, () -> sendDue(BURST));
    }
  }

  /** Inverts {@code Grant.trustedFor}, rounding down so as not to exceed the original TTL. */
  private static Duration ttlCovering(Duration remaining) {
    return Duration.ofMillis(remaining.plusMillis(2).toNanos() / 990_000);
  }

  private final class Check extends ExtendCommand {
    private final Hold hold;

    /** Whether the primary may have changed again since this check was sent. */
    private boolean isOutdated;

    Check(Hold hold) {
      super(hold.lease(), hold.keys(), ttlCovering(hold.remaining()), hold.context());
      this.hold = hold;
    }

    @Override
    protected void onResponse(Boolean owned) {
      if (!owned) {
        hold.onOwnershipDenied(requestedAt());
      }
      if (inFlight.remove(hold, this)) {
        if (isOutdated) {
          due.add(hold);
        }
        sendDue(2);
      }
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      inFlight.remove(hold);
      due.add(hold);
      scheduleBurst();
    }
  }
}
