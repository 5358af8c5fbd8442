// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import io.monolock.simulation.check.Coverage;
import io.monolock.simulation.check.Violation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs many seeds and aggregates their results. */
final class Batch {

  private static final int DETERMINISM_CHECK_INTERVAL = 100;
  private static final int MIN_SEEDS_FOR_COVERAGE = 1_000;

  private final Set<String> tolerated;
  private final InjectedBug bug;
  private final Coverage coverage = new Coverage();
  private final List<Long> commands = new ArrayList<>();
  private final List<Long> faults = new ArrayList<>();
  private final Map<String, Finding> findings = new LinkedHashMap<>();
  private final Map<String, Finding> known = new TreeMap<>();
  private final long startedAt = System.nanoTime();
  private int seeds;
  private long fingerprint;

  /** A violation, the first seed that shows it, and the number of seeds that do. */
  record Finding(long seed, int times, String text) {
    Finding plus(Finding more) {
      return new Finding(seed, times + more.times, text);
    }
  }

  Batch(Set<String> tolerated, InjectedBug bug) {
    this.tolerated = tolerated;
    this.bug = bug;
  }

  /** The result of one seed. */
  record Result(
      long seed, boolean isLoad, SimulationRun.Outcome outcome, @Nullable Violation difference) {}

  /** Runs a seed; some seeds run twice to compare their traces. May be called on any thread. */
  Result run(long seed) {
    Plan plan = Plan.of(seed);
    boolean twice = seed % DETERMINISM_CHECK_INTERVAL == 0;
    SimulationRun.Outcome outcome = SimulationRun.run(plan, twice, tolerated::contains, bug);
    Violation difference =
        twice ? compare(outcome, SimulationRun.run(plan, true, tolerated::contains, bug)) : null;
    return new Result(seed, plan.load() != null, outcome, difference);
  }

  /** Adds a result, in seed order, and returns a finding that no earlier seed produced. */
  Optional<Finding> add(Result result) {
    int foundBefore = findings.size();
    SimulationRun.Outcome outcome = result.outcome;
    seeds++;
    coverage.add(outcome.coverage());
    for (String signature : outcome.toleratedSignatures()) {
      known.merge(signature, new Finding(result.seed, 1, signature), Finding::plus);
    }
    fingerprint = 31 * fingerprint + 7 * outcome.commands() + outcome.world().eventCount();
    if (!result.isLoad) {
      commands.add(outcome.commands());
      faults.add(outcome.faults());
    }
    Stream.of(result.difference, outcome.violation())
        .flatMap(Stream::ofNullable)
        .forEach(violation -> addFinding(result.seed, violation));
    return findings.values().stream().skip(foundBefore).findFirst();
  }

  private static @Nullable Violation compare(
      SimulationRun.Outcome first, SimulationRun.Outcome second) {
    List<String> firstTrace = first.world().trace("");
    List<String> secondTrace = second.world().trace("");
    if (firstTrace.equals(secondTrace)) {
      return null;
    }
    int i = 0;
    while (i < Math.min(firstTrace.size(), secondTrace.size())
        && firstTrace.get(i).equals(secondTrace.get(i))) {
      i++;
    }
    String line = i < firstTrace.size() ? firstTrace.get(i) : "the end";
    return new Violation("Determinism: two runs of a seed differ", "", line, 0);
  }

  private void addFinding(long seed, Violation violation) {
    findings.merge(
        violation.signature(), new Finding(seed, 1, violation.toString()), Finding::plus);
  }

  /** Returns the tolerated violations that occurred, by signature. */
  Map<String, Finding> known() {
    return known;
  }

  /** Returns the reported violations, by signature. */
  Map<String, Finding> findings() {
    return findings;
  }

  /** Returns the rare states that were not reached, if the batch is large enough to expect them. */
  List<Coverage.State> missed() {
    return seeds < MIN_SEEDS_FOR_COVERAGE ? List.of() : coverage.missed();
  }

  double seedsPerSecond() {
    return seeds / ((System.nanoTime() - startedAt) / 1e9);
  }

  String summary() {
    return String.format(
        Locale.ROOT,
        "%d seeds, %.1f per second; median of the random scenarios: %d commands and %d faults%nfingerprint %x%nreached %s",
        seeds,
        seedsPerSecond(),
        median(commands),
        median(faults),
        fingerprint,
        coverage);
  }

  private static long median(List<Long> numbers) {
    List<Long> sorted = numbers.stream().sorted().toList();
    return sorted.isEmpty() ? 0 : sorted.get(sorted.size() / 2);
  }
}
