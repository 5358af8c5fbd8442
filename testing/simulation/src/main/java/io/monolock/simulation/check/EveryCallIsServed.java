// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import java.util.List;

/**
 * Under steady contention on several keys, no call waits for long: a lock across slots neither
 * deadlocks with nested locks nor starves.
 */
final class EveryCallIsServed extends ProgressInvariant {

  /** A caller that releases its slots waits for them again. */
  private static final int MAX_ROUNDS = 3;

  /** For each process, the time in which it can deadlock with nested locks, over a few tries. */
  private static final long DEADLOCK_TIME = 8_000_000_000L;

  EveryCallIsServed(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void tick() {
    List<Call> waiting = waiting();
    if (waiting.isEmpty()) {
      return;
    }
    Call oldest = waiting.get(0);
    long waited = checker.world.now() - oldest.requestedAt;
    long deadlocks = load.nests() ? DEADLOCK_TIME * load.latencies().size() : 0;
    if (waited > load.idleBound() + MAX_ROUNDS * load.roundTime() + deadlocks) {
      violated(
          oldest.keys.size() > 1 ? "a lock across slots waits" : "a lock on one key waits",
          "",
          oldest + " for " + waited / 1_000_000 + " ms");
    }
  }
}
