// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

/**
 * Under steady contention on several keys, no call waits for long. Beside a caller that nests locks
 * against the order of the slots, a call across slots can starve, but such locks keep being
 * granted.
 */
final class EveryCallIsServed extends ProgressInvariant {

  /** A caller that releases its slots waits for them again. */
  private static final int MAX_ROUNDS = 3;

  /** For each process, the time in which it can deadlock with nested locks, over a few tries. */
  private static final long DEADLOCK_TIME = 8_000_000_000L;

  private long grantedAcrossSlotsAt;

  EveryCallIsServed(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void delivered(Handle handle) {
    if (load.nests() && handle.keys.size() > 1) {
      grantedAcrossSlotsAt = checker.world.now();
    }
  }

  @Override
  void tick() {
    waiting().forEach(this::check);
  }

  private void check(Call call) {
    long since =
        call.keys.size() > 1 ? Math.max(call.requestedAt, grantedAcrossSlotsAt) : call.requestedAt;
    long waited = checker.world.now() - since;
    long deadlocks = load.nests() ? DEADLOCK_TIME * load.latencies().size() : 0;
    if (waited > load.idleBound() + MAX_ROUNDS * load.roundTime() + deadlocks) {
      violated(
          call.keys.size() > 1 ? "a lock across slots waits" : "a lock on one key waits",
          "",
          call + " for " + waited / 1_000_000 + " ms");
    }
  }
}
