// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.engine.lease.LeaseRegistry;
import io.monolock.engine.multikey.OverlapArbiter;
import io.monolock.engine.runtime.EngineContext;
import java.time.Duration;

/** The services and settings that all wait queues of a locker share. */
final class QueueContext {

  private final EngineContext engine;
  private final LeaseRegistry leases;
  private final OverlapArbiter arbiter;
  private final Duration turn;
  private final boolean approximatePermitOrder;
  private final WaitLimits limits;
  private final FairView fairView;
  private final RecentSlices recentSlices = new RecentSlices();
  private final RecentContention recentContention = new RecentContention();

  // Separate throttles, so that retries for busy keys do not delay requests for free keys.
  private final AttemptThrottle firstAttempts;
  private final AttemptThrottle retries;

  private long sequence;

  /** Must be called without the engine lock. */
  QueueContext(
      EngineContext engine,
      LeaseRegistry leases,
      OverlapArbiter arbiter,
      Duration turn,
      boolean approximatePermitOrder,
      WaitLimits limits) {
    this.engine = engine;
    this.leases = leases;
    this.arbiter = arbiter;
    this.turn = turn;
    this.approximatePermitOrder = approximatePermitOrder;
    this.limits = limits;
    this.fairView = new FairView(engine.store());
    this.firstAttempts = new AttemptThrottle(engine.timers());
    this.retries = new AttemptThrottle(engine.timers());
  }

  EngineContext engine() {
    return engine;
  }

  LeaseRegistry leases() {
    return leases;
  }

  OverlapArbiter arbiter() {
    return arbiter;
  }

  Duration turn() {
    return turn;
  }

  boolean isPermitOrderApproximate() {
    return approximatePermitOrder;
  }

  WaitLimits limits() {
    return limits;
  }

  FairView fairView() {
    return fairView;
  }

  RecentSlices recentSlices() {
    return recentSlices;
  }

  RecentContention recentContention() {
    return recentContention;
  }

  AttemptThrottle throttle(boolean firstAttempt) {
    return firstAttempt ? firstAttempts : retries;
  }

  /** Returns an increasing number that orders requests and attempts more finely than the clock. */
  long nextSequence() {
    return ++sequence;
  }
}
