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

/** Every rule finds the fault that is planted for it. */
@ExtendWith(LuaAvailable.class)
class PlantTest {

  private static final int MAX_SEEDS = 200_000;

  /** Skips scenarios in which a fault cannot show, or only rarely. */
  private static boolean suits(Plant plant, Plan plan) {
    Swarm swarm = plan.swarm();
    Load load = plan.load();
    return switch (plant) {
      case WAKE_UPS_ARE_LOST, ATTEMPTS_ARE_SLOW -> load != null;
      case WAKE_UPS_NEVER_STOP -> load != null && load.hold() > Duration.ofSeconds(2).toNanos();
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
              && swarm.speed().most() <= Duration.ofMillis(2).toNanos();
      case ATTEMPTS_ARE_MULTIPLIED ->
          swarm.speed().isInstant() && swarm.operations().contains(Operation.CROWD);
      case WAITERS_STARVE ->
          load == null
              && swarm.servers() == 1
              && swarm.keys() > 1
              && swarm.operations().contains(Operation.CROWD);
      case WEIGHT_IS_IGNORED ->
          swarm.weights() == Weights.MIXED
              && swarm.modes().stream()
                  .allMatch(mode -> mode.permits() > 1 && mode.permits() < Mode.UNLIMITED);
      case FORGOTTEN_PLACE, DOOR_LEFT_OPEN ->
          swarm.servers() == 1 && swarm.modes().stream().anyMatch(Mode::fair);
      case SHARERS_ARE_NUMBERED ->
          swarm.servers() == 1
              && !swarm.operations().contains(Operation.FORCE_RELEASE)
              && swarm.features().contains(Feature.FENCED)
              && swarm.modes().equals(List.of(new Mode(Mode.UNLIMITED, false)));
      case HOLDER_IS_ROBBED, RELEASES_ARE_SWALLOWED ->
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
                    new Plan.Trouble(
                        Fault.RESTART_EMPTY, Duration.ofSeconds(i).toNanos(), plan.seed() + i))
            .toList());
  }

  @Tag("thorough")
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  void itIsFound(Plant plant) {
    Predicate<String> others = signature -> !signature.startsWith(plant.signature());
    int tried = 0;
    for (int seed = 1; seed <= MAX_SEEDS && tried < 300; seed++) {
      Plan plan = Plan.of(seed);
      if (suits(plant, plan)) {
        tried++;
        if (plant == Plant.MEMBERS_ALWAYS_VOTE) {
          plan = withRestartEverySecond(plan);
        }
        Violation violation = SimulationRun.run(plan, false, others, plant).violation();
        if (violation != null
            && SimulationRun.run(plan, false, others, Plant.NONE).violation() == null) {
          System.out.printf("%s is found by seed %d, in scenario %d%n", plant, seed, tried);
          return;
        }
      }
    }
    throw new AssertionError(plant + " is not found");
  }

  @Test
  void everyRuleHasOne() {
    Set<String> rules =
        Arrays.stream(Plant.values())
            .map(plant -> plant.signature().replaceAll(":.*", ""))
            .collect(Collectors.toCollection(TreeSet::new));
    assertThat(rules).containsAll(SimulationRun.ruleNames());
  }
}
