// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.simulation.CallOptions.Feature;
import io.monolock.simulation.check.Load;
import io.monolock.simulation.check.Violation;
import io.monolock.simulation.redis.LuaAvailable;
import io.monolock.store.Mode;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Every invariant detects the bug that is injected for it. */
@ExtendWith(LuaAvailable.class)
class InjectedBugTest {

  private static final int MAX_SEEDS = 200_000;

  /** Skips scenarios that never or only rarely expose the bug. */
  private static boolean canExpose(InjectedBug bug, Plan plan) {
    Swarm swarm = plan.swarm();
    Load load = plan.load();
    return switch (bug) {
      case WAKE_UPS_ARE_LOST, ATTEMPTS_ARE_SLOW -> load != null;
      case WAKE_UPS_NEVER_STOP -> load != null && load.hold() > Duration.ofSeconds(2).toNanos();
      case REFRESHES_ARE_CROWDED_OUT -> load != null && load.serviceTime() > 0;
      case PROCESSES_SHARE_EQUALLY -> load != null && load.isSteady();
      case SLOT_STAYS_BUSY -> load != null && load.keys() > 1;
      case RECOVERY_IS_SLOW -> load != null && load.clearsBy() < load.duration();
      case NEAREST_WINS -> load != null && new Mode(1, true).equals(load.mode());
      case MEMBERS_ALWAYS_VOTE ->
          swarm.servers() == 3
              && !swarm.isNew()
              && swarm.keys() == 1
              && swarm.largestTtl().toSeconds() >= 2
              && swarm.holds().contains(Duration.ofSeconds(3))
              && swarm.modes().equals(List.of(Mode.EXCLUSIVE))
              && swarm.latency().maxLatency() <= Duration.ofMillis(2).toNanos();
      case ATTEMPTS_ARE_MULTIPLIED ->
          swarm.latency().isInstant() && swarm.operations().contains(Operation.CROWD);
      case WAITERS_STARVE ->
          load == null
              && swarm.servers() == 1
              && swarm.keys() > 1
              && swarm.operations().contains(Operation.CROWD);
      case WEIGHT_IS_IGNORED ->
          swarm.weights() == Weights.MIXED
              && swarm.modes().stream()
                  .allMatch(mode -> mode.permits() > 1 && mode.permits() < Mode.UNLIMITED);
      case QUEUE_ENTRY_LEAKS, QUEUE_IS_IGNORED ->
          swarm.servers() == 1 && swarm.modes().stream().anyMatch(Mode::fair);
      case READER_TOKENS_DIFFER ->
          swarm.servers() == 1
              && !swarm.operations().contains(Operation.FORCE_RELEASE)
              && swarm.features().contains(Feature.FENCED)
              && swarm.modes().equals(List.of(new Mode(Mode.UNLIMITED, false)));
      case HOLDER_IS_FORCE_RELEASED, RELEASES_ARE_SWALLOWED ->
          swarm.servers() == 1
              && swarm.ttls().equals(List.of(Duration.ofSeconds(30)))
              && !swarm.operations().contains(Operation.FORCE_RELEASE)
              && load == null;
      default -> load == null;
    };
  }

  /** Random faults rarely wipe a member at the moment when a lock depends on it. */
  private static Plan withRestartEverySecond(Plan plan) {
    return plan.with(
        plan.work(),
        IntStream.rangeClosed(1, 8)
            .mapToObj(
                i ->
                    new Plan.ScheduledFault(
                        Fault.RESTART_EMPTY, Duration.ofSeconds(i).toNanos(), plan.seed() + i))
            .toList());
  }

  @Tag("thorough")
  @Tag("full")
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  void injectedBugIsDetected(InjectedBug bug) {
    Predicate<String> others = signature -> !signature.startsWith(bug.signature());
    int tried = 0;
    for (int seed = 1; seed <= MAX_SEEDS && tried < 300; seed++) {
      Plan plan = Plan.of(seed);
      if (canExpose(bug, plan)) {
        tried++;
        if (bug == InjectedBug.MEMBERS_ALWAYS_VOTE) {
          plan = withRestartEverySecond(plan);
        }
        Violation violation = SimulationRun.run(plan, false, others, bug).violation();
        if (violation != null
            && SimulationRun.run(plan, false, others, InjectedBug.NONE).violation() == null) {
          System.out.printf("%s is found by seed %d, in scenario %d%n", bug, seed, tried);
          return;
        }
      }
    }
    throw new AssertionError(bug + " is not found");
  }

  @Test
  void everyInvariantHasInjectedBug() {
    Set<String> invariants =
        Arrays.stream(InjectedBug.values())
            .map(bug -> bug.signature().replaceAll(":.*", ""))
            .collect(Collectors.toCollection(TreeSet::new));
    assertThat(invariants).containsAll(SimulationRun.invariantNames());
  }
}
