// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Load;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Everything that a seed decides before a run: the configuration, the callers' steps and the
 * faults. Each part has its own seed, so it stays the same when other parts are removed.
 *
 * @param load null for random calls and faults, otherwise the parameters of the {@link Workload}
 */
record Plan(
    long seed, Swarm swarm, List<Work> work, List<ScheduledFault> faults, @Nullable Load load) {

  /** The time during which callers start operations, in nanoseconds. */
  static final long DURATION = 10_000_000_000L;

  /** The steps of one caller, and the index of its process. */
  record Work(int process, long startsAt, List<Caller.Step> steps) {}

  /** A scheduled fault, with the seed of its random choices. */
  record ScheduledFault(Fault fault, long time, long seed) {}

  static Plan of(long seed) {
    return of(seed, Catalog.of(seed));
  }

  static Plan of(long seed, Catalog catalog) {
    List<Flood> floods = catalog.values(Flood.class);
    SeededRandom floodRandom = new SeededRandom(Long.rotateLeft(seed, 32));
    if (!floods.isEmpty() && floodRandom.oneIn(100)) {
      return floodRandom.pick(floods).plan(seed, catalog, floodRandom);
    }
    List<Workload> workloads = catalog.values(Workload.class);
    SeededRandom loadRandom = new SeededRandom(Long.reverse(seed));
    if (!workloads.isEmpty() && loadRandom.oneIn(8)) {
      return loadRandom.pick(workloads).plan(new LoadPlanner(seed, catalog, loadRandom));
    }
    SeededRandom random = new SeededRandom(seed);
    Swarm swarm =
        Swarm.draw(
            catalog, random, new SeededRandom(-seed), new SeededRandom(Long.reverseBytes(seed)));
    List<Work> work = new ArrayList<>();
    int maxCallers = swarm.servers() > 1 ? 20 : random.oneIn(8) ? 50 : 24;
    int callers = random.between(5, maxCallers);
    for (int i = 0; i < callers; i++) {
      work.add(work(swarm, random));
    }
    List<ScheduledFault> faults = new ArrayList<>();
    int count = random.oneIn(8) ? 0 : random.between(2, 14);
    for (int i = 0; i < count; i++) {
      faults.add(
          new ScheduledFault(
              random.pick(swarm.faults()), random.duration(1, DURATION * 8 / 10), random.seed()));
    }
    return new Plan(seed, swarm, List.copyOf(work), List.copyOf(faults), null);
  }

  private static Work work(Swarm swarm, SeededRandom random) {
    List<Caller.Step> steps = new ArrayList<>();
    int count = random.between(4, 22);
    long spacing = DURATION / count;
    for (int i = 0; i < count; i++) {
      long pause = random.oneIn(3) ? 0 : random.duration(1_000, spacing);
      steps.add(new Caller.Step(operation(swarm, random), random.seed(), pause));
    }
    long start = random.oneIn(2) ? 0 : random.duration(1_000, DURATION / 2);
    return new Work(random.below(swarm.processes()), start, List.copyOf(steps));
  }

  private static Operation operation(Swarm swarm, SeededRandom random) {
    int weights = swarm.operations().stream().mapToInt(Operation::weight).sum();
    int drawn = random.below(weights);
    for (Operation operation : swarm.operations()) {
      drawn -= operation.weight();
      if (drawn < 0) {
        return operation;
      }
    }
    throw new IllegalStateException("weights do not add up");
  }

  Plan with(List<Work> newWork, List<ScheduledFault> newFaults) {
    return new Plan(seed, swarm, List.copyOf(newWork), List.copyOf(newFaults), load);
  }

  int steps() {
    return work.stream().mapToInt(caller -> caller.steps.size()).sum();
  }
}
