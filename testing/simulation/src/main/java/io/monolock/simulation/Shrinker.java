// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Violation;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Minimizes a failing plan. Removes callers, faults and steps, in chunks of decreasing size, as
 * long as the violation keeps its signature.
 */
final class Shrinker {

  private static final int MAX_RUNS = 600;

  private final String signature;
  private final Set<String> tolerated;
  private final InjectedBug bug;
  private Plan plan;
  private int runs;

  Shrinker(Plan plan, Violation violation, Set<String> tolerated, InjectedBug bug) {
    this.plan = plan;
    this.signature = violation.signature();
    this.tolerated = tolerated;
    this.bug = bug;
  }

  /** Returns the smallest plan found that fails with the same signature. */
  Plan shrink() {
    int before;
    do {
      before = size();
      shrinkWork();
      shrinkFaults();
      shrinkSteps();
    } while (size() < before && runs < MAX_RUNS);
    return plan;
  }

  private int size() {
    return plan.work().size() + plan.faults().size() + plan.steps();
  }

  private void shrinkWork() {
    removeChunks(
        plan.work().size(), (from, to) -> plan.with(without(plan.work(), from, to), plan.faults()));
  }

  private void shrinkFaults() {
    removeChunks(
        plan.faults().size(),
        (from, to) -> plan.with(plan.work(), without(plan.faults(), from, to)));
  }

  private void shrinkSteps() {
    for (int i = 0; i < plan.work().size(); i++) {
      int index = i;
      removeChunks(
          plan.work().get(i).steps().size(),
          (from, to) -> {
            List<Plan.Work> work = new ArrayList<>(plan.work());
            Plan.Work caller = work.get(index);
            List<Caller.Step> fewer = without(caller.steps(), from, to);
            work.set(index, new Plan.Work(caller.process(), caller.startsAt(), fewer));
            return plan.with(work, plan.faults());
          });
    }
  }

  private interface Removal {
    Plan without(int from, int to);
  }

  /** Tries to remove each chunk of a list, from halves down to single elements. */
  private void removeChunks(int size, Removal removal) {
    int remaining = size;
    for (int chunk = Math.max(1, remaining / 2); chunk >= 1; chunk /= 2) {
      for (int from = 0; from < remaining; ) {
        int to = Math.min(remaining, from + chunk);
        if (acceptIfStillFailing(removal.without(from, to))) {
          remaining -= to - from;
        } else {
          from = to;
        }
      }
    }
  }

  private boolean acceptIfStillFailing(Plan smaller) {
    if (runs >= MAX_RUNS) {
      return false;
    }
    runs++;
    Violation violation = SimulationRun.run(smaller, false, tolerated::contains, bug).violation();
    if (violation == null || !violation.signature().equals(signature)) {
      return false;
    }
    plan = smaller;
    return true;
  }

  private static <T> List<T> without(List<T> all, int from, int to) {
    List<T> fewer = new ArrayList<>(all.subList(0, from));
    fewer.addAll(all.subList(to, all.size()));
    return fewer;
  }
}
