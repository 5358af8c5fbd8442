// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Sometimes;
import io.monolock.simulation.check.Violation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Many seeds, and what they have shown. */
final class Batch {

  private static final int TWICE_EACH = 100;
  private static final int ENOUGH_TO_REACH_ALL = 1_000;

  private final Set<String> tolerated;
  private final Plant plant;
  private final Sometimes sometimes = new Sometimes();
  private final List<Long> commands = new ArrayList<>();
  private final List<Long> faults = new ArrayList<>();
  private final Map<String, Finding> findings = new LinkedHashMap<>();
  private final Map<String, Finding> known = new TreeMap<>();
  private final long beganAt = System.nanoTime();
  private int seeds;
  private long fingerprint;

  /** The first seed that shows something, how many do, and what the first one shows. */
  record Finding(long seed, int times, String text) {
    Finding plus(Finding more) {
      return new Finding(seed, times + more.times, text);
    }
  }

  Batch(Set<String> tolerated, Plant plant) {
    this.tolerated = tolerated;
    this.plant = plant;
  }

  /** What one seed has shown. */
  record Result(
      long seed, boolean isLoad, SimulationRun.Outcome outcome, @Nullable Violation difference) {}

  /** Runs one seed, and some twice to compare their traces. May be called on any thread. */
  Result run(long seed) {
    Plan plan = Plan.of(seed);
    boolean twice = seed % TWICE_EACH == 0;
    SimulationRun.Outcome outcome = SimulationRun.run(plan, twice, tolerated::contains, plant);
    Violation difference =
        twice ? compare(outcome, SimulationRun.run(plan, true, tolerated::contains, plant)) : null;
    return new Result(seed, plan.load() != null, outcome, difference);
  }

  /** Counts a result, in the order of the seeds, and returns what no earlier seed has shown. */
  Optional<Finding> add(Result result) {
    int foundBefore = findings.size();
    SimulationRun.Outcome outcome = result.outcome;
    seeds++;
    sometimes.add(outcome.sometimes());
    for (String signature : outcome.seen()) {
      known.merge(signature, new Finding(result.seed, 1, signature), Finding::plus);
    }
    fingerprint = 31 * fingerprint + 7 * outcome.commands() + outcome.world().happened();
    if (!result.isLoad) {
      commands.add(outcome.commands());
      faults.add(outcome.faults());
    }
    Stream.of(result.difference, outcome.violation())
        .flatMap(Stream::ofNullable)
        .forEach(violation -> found(result.seed, violation));
    return findings.values().stream().skip(foundBefore).findFirst();
  }

  private static @Nullable Violation compare(
      SimulationRun.Outcome first, SimulationRun.Outcome second) {
    List<String> one = first.world().story("");
    List<String> two = second.world().story("");
    if (one.equals(two)) {
      return null;
    }
    int i = 0;
    while (i < Math.min(one.size(), two.size()) && one.get(i).equals(two.get(i))) {
      i++;
    }
    String line = i < one.size() ? one.get(i) : "the end";
    return new Violation("Determinism: two runs of a seed differ", "", line, 0);
  }

  private void found(long seed, Violation violation) {
    findings.merge(
        violation.signature(), new Finding(seed, 1, violation.toString()), Finding::plus);
  }

  /** What is known and was seen again, by signature. */
  Map<String, Finding> known() {
    return known;
  }

  /** What was found, by signature. */
  Map<String, Finding> findings() {
    return findings;
  }

  /** Rare states that were not reached, though the batch was large enough. */
  List<Sometimes.State> missed() {
    return seeds < ENOUGH_TO_REACH_ALL ? List.of() : sometimes.missed();
  }

  double seedsPerSecond() {
    return seeds / ((System.nanoTime() - beganAt) / 1e9);
  }

  String summary() {
    return "%d seeds, %.1f a second; of a run with random calls in the median %d commands and %d faults%nfingerprint %x%nreached %s"
        .formatted(
            seeds, seedsPerSecond(), median(commands), median(faults), fingerprint, sometimes);
  }

  private static long median(List<Long> numbers) {
    List<Long> sorted = numbers.stream().sorted().toList();
    return sorted.isEmpty() ? 0 : sorted.get(sorted.size() / 2);
  }
}
