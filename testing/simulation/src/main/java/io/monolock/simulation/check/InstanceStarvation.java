// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.Instance;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A process that keeps waiting is not overtaken by later callers in other processes for longer than
 * it takes to give every process two time slices. Callers that arrive within one switch of each
 * other are simultaneous.
 *
 * <p>A caller that has inherited the turn of a waiter that gave up has that waiter's rank. Under
 * overload nearly every grant is inherited, and goes to the process that had the oldest waiter a
 * moment earlier. That favors no process, but one can be unlucky many times in a row.
 */
final class InstanceStarvation extends ProgressInvariant {

  /** The overtakes since a process was last served, or last had no waiter. */
  private record Overtakes(long since, int count) {}

  private final Map<Instance, Overtakes> overtakes = new HashMap<>();

  InstanceStarvation(Checker checker, Load load) {
    super(checker, load);
  }

  @Override
  void delivered(Handle handle) {
    Map<Instance, Call> heads = new LinkedHashMap<>();
    waiting().forEach(call -> heads.putIfAbsent(call.instance, call));
    heads.remove(handle.instance());
    overtakes.keySet().retainAll(heads.keySet());
    for (Call head : heads.values()) {
      long tiedUntil = head.requestedAt + Load.switchTime(load.latencies());
      if (load.mode() != null
          && tiedUntil < handle.call.requestedAt
          && !departures.inheritsFromOlder(handle, tiedUntil)) {
        onOvertaken(head);
      }
    }
  }

  private void onOvertaken(Call head) {
    long now = checker.world.now();
    Overtakes before = overtakes.getOrDefault(head.instance, new Overtakes(now, 0));
    overtakes.put(head.instance, new Overtakes(before.since, before.count + 1));
    if (now - before.since > load.starvationBound()
        && before.count >= 2 * load.latencies().size()
        && hasRecoveredBy(before.since)) {
      violated(
          "a process is overtaken for " + modeOf(head),
          "",
          head.instance + " for " + (now - before.since) / 1_000_000 + " ms");
    }
  }
}
