// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.Server;
import io.monolock.simulation.world.SimulatedProcess;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Records until when each server, and each link to it, is affected by a fault. */
final class Disturbances {

  private record Target(Server server, @Nullable SimulatedProcess process) {}

  private final Map<Target, Long> until = new LinkedHashMap<>();

  void add(Server server, @Nullable SimulatedProcess process, long time) {
    until.merge(new Target(server, process), time, Math::max);
  }

  long until(Server server, SimulatedProcess process) {
    return Math.max(
        until.getOrDefault(new Target(server, null), -1L),
        until.getOrDefault(new Target(server, process), -1L));
  }
}
