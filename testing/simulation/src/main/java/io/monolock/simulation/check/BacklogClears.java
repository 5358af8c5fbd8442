// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.List;

/** Far below capacity, callers wait only briefly again some time after a drain or an outage. */
final class BacklogClears extends ProgressInvariant {
  /** Random arrivals at under a third of the capacity practically never queue this deep. */
  private static final int MAX_CYCLES = 12;

  BacklogClears(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void tick() {
    List<Call> waiting = waiting();
    long now = checker.world.now();
    if (now < load.clearsBy() || waiting.isEmpty()) {
      return;
    }
    Call oldest = waiting.get(0);
    long waited = now - oldest.requestedAt;
    if (waited
        > load.idleBound() + MAX_CYCLES * (load.hold() + Load.switchTime(load.latencies()))) {
      violated(
          "callers still queue for " + modeOf(oldest),
          "",
          oldest + " for " + waited / 1_000_000 + " ms");
    }
  }
}
