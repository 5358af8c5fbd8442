// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.store.Mode;
import java.util.List;

/** While callers are waiting continuously, a key serves at least half of its capacity. */
final class Throughput extends ProgressInvariant {
  private static final long MIN_WINDOW = 1_000_000_000;
  private static final int MIN_CYCLES = 10;

  private long windowStart;
  private int grants;

  Throughput(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void delivered(Handle handle) {
    grants++;
  }

  @Override
  void tick() {
    Mode mode = load.mode();
    List<Call> waiting = waiting();
    long now = checker.world.now();
    long cycle = load.hold() + Load.switchTime(load.latencies());
    if (mode != null && waiting.size() >= mode.permits()) {
      if (now - windowStart < Math.max(MIN_WINDOW, MIN_CYCLES * cycle)) {
        return;
      }
      long capacity = mode.permits() * (now - windowStart) / cycle;
      if (grants < capacity / 2 && hasRecoveredBy(windowStart)) {
        String circumstance = departures.hasAnySince(windowStart) ? " while waiters time out" : "";
        violated(
            modeOf(waiting.get(0)) + " serves less than half of its capacity" + circumstance,
            "",
            grants + " of " + capacity);
      }
    }
    windowStart = now;
    grants = 0;
  }
}
