// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.check;

import io.monolock.simulation.world.SimulatedProcess;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;

/**
 * At a steadily saturated semaphore, callers wait about equally long in every process, however many
 * of them each process has.
 */
final class EvenWaits extends ProgressInvariant {

  private static final double MAX_RATIO = 1.25;

  /** A larger ratio has its own signature, so that the known failure cannot hide it. */
  private static final double KNOWN_RATIO = 1.5;

  private static final int MIN_WAITS = 5;

  private final Map<SimulatedProcess, List<Long>> waits = new LinkedHashMap<>();

  EvenWaits(Checker checker, Load load) {
    super(checker, load);
  }

  /** The queue is still growing in the first half of the load. */
  @Override
  void delivered(Handle handle) {
    long now = checker.world.now();
    if (load.isSteady() && now > load.duration() / 2 && now < load.duration()) {
      waits
          .computeIfAbsent(handle.instance().process(), first -> new ArrayList<>())
          .add(now - handle.call.requestedAt);
    }
  }

  @Override
  void onQuiet() {
    LongSummaryStatistics medians =
        waits.values().stream()
            .filter(all -> all.size() >= MIN_WAITS)
            .mapToLong(all -> all.stream().sorted().toList().get(all.size() / 2))
            .summaryStatistics();
    if (medians.getCount() > 1
        && medians.getMax() > MAX_RATIO * medians.getMin() + Load.switchTime(load.latencies())) {
      violated(
          medians.getMax() > KNOWN_RATIO * medians.getMin()
              ? "callers wait much longer in one process"
              : "callers wait longer in one process",
          "",
          "medians of "
              + medians.getMin() / 1_000_000
              + " and "
              + medians.getMax() / 1_000_000
              + " ms");
    }
  }
}
