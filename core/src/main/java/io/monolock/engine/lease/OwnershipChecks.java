// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.lease;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.engine.runtime.EngineContext;
import io.monolock.engine.runtime.Failures;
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
 * <p>Neither an outage nor a flapping link may crowd out the refreshes of many locks. The checks in
 * flight are therefore limited, and both retries and repeated checks of all locks back off.
 */
final class OwnershipChecks {
  private static final int MAX_IN_FLIGHT = 1_024;
  private static final long MIN_PAUSE = MILLISECONDS.toNanos(250);
  private static final long MAX_PAUSE = SECONDS.toNanos(2);

  private final EngineContext engine;
  private final LeaseRegistry leases;
  private final Set<Hold> due = new LinkedHashSet<>();
  private final Map<Hold, Check> inFlight = new HashMap<>();
  private final Set<Hold> failed = new LinkedHashSet<>();
  private TimerWheel.@Nullable Timeout retryTimer;
  private long changedAt = Nanos.PAST;

  // A sweep checks all holds.
  private boolean isSweepScheduled;
  private long sweepPause;
  private long nextSweepAt = Nanos.PAST;

  OwnershipChecks(EngineContext engine, LeaseRegistry leases) {
    this.engine = engine;
    this.leases = leases;
  }

  void onPrimaryChanged() {
    changedAt = engine.now();
    if (!isSweepScheduled) {
      isSweepScheduled = true;
      engine.timers().at(Math.max(changedAt, nextSweepAt), this::sweep);
    }
  }

  private void sweep() {
    long now = engine.now();
    boolean wasQuiet = nextSweepAt < now - MAX_PAUSE;
    isSweepScheduled = false;
    sweepPause = wasQuiet ? MIN_PAUSE : Math.min(2 * sweepPause, MAX_PAUSE);
    nextSweepAt = now + sweepPause;
    engine.lock().afterUnlock(() -> leases.forEachHold(this::check));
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
      failed.remove(hold);
      due.add(hold);
      sendDue();
    }
  }

  private void sendDue() {
    while (inFlight.size() < MAX_IN_FLIGHT && !due.isEmpty()) {
      Hold hold = due.iterator().next();
      due.remove(hold);
      if (hold.isValid()) {
        Check check = new Check(hold);
        inFlight.put(hold, check);
        check.startTimeout();
        hold.lease().submit(check);
      }
    }
  }

  /** Waits as long as the store has been failing, which doubles the pause with each retry. */
  private void retryLater(Hold hold) {
    if (failed.isEmpty()) {
      long now = engine.now();
      long pause = Math.max(MIN_PAUSE, Math.min(now - changedAt, MAX_PAUSE));
      engine.timers().cancel(retryTimer);
      retryTimer = engine.timers().at(now + pause, this::retryFailed);
    }
    failed.add(hold);
  }

  private void retryFailed() {
    due.addAll(failed);
    failed.clear();
    sendDue();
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
      end(false);
    }

    @Override
    protected void onFailure(StoreFailure failure) {
      end(failure.isTransient() || Failures.isUnknownReply(failure));
    }

    private void end(boolean needsRetry) {
      if (inFlight.remove(hold, this)) {
        if (isOutdated) {
          due.add(hold);
        } else if (needsRetry) {
          retryLater(hold);
        }
        sendDue();
      }
    }
  }
}
