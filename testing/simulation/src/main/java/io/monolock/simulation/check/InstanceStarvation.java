// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Later callers in other processes overtake a process for no longer than it takes to give every
 * process two time slices. Callers that arrive within one switch of each other are simultaneous.
 */
final class InstanceStarvation extends ProgressRule {
  private final Map<Call, Long> firstOvertakenAt = new HashMap<>();

  InstanceStarvation(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void delivered(Handle handle) {
    firstOvertakenAt.remove(handle.call);
    if (load.mode() == null) {
      return;
    }
    long now = checker.world.now();
    long slice = load.turn() + load.hold() + Load.switchTime(load.latencies());
    long bound = load.idleBound() + 2 * slice * load.latencies().size();
    Set<Instance> seen = new HashSet<>(Set.of(handle.instance()));
    for (Call call : waiting()) {
      if (call.askedAt + Load.switchTime(load.latencies()) < handle.call.askedAt
          && seen.add(call.instance)) {
        long since = firstOvertakenAt.computeIfAbsent(call, any -> now);
        if (now - since > bound && hasRecoveredBy(since)) {
          broken(
              "a process is overtaken for " + modeOf(call),
              "",
              call + " for " + (now - since) / 1_000_000 + " ms");
        }
      }
    }
  }
}
