// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.simulation.world.Command;
import io.monolock.simulation.world.Server;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** A pinned seed keeps its scenario when faults and options are added. */
class CatalogTest {

  @Test
  void pinnedSeedUsesAlternativesListedAboveIt() {
    Map<Long, Catalog> pinned =
        Catalog.parse(List.of("Fault: CUT", "Use: TTL", "1", "Fault: CUT CRASH", "2"));

    assertThat(pinned.get(1L).values(Fault.class)).containsExactly(Fault.CUT);
    assertThat(pinned.get(2L).values(Fault.class)).containsExactly(Fault.CUT, Fault.CRASH);
    assertThat(pinned.get(2L).values(Use.class)).containsExactly(Use.TTL);
  }

  @Test
  void optionAddedAfterPinningConsumesNoRandomNumber() {
    Catalog pinned = Catalog.parse(List.of("Fault: CUT", "1")).get(1L);
    SeededRandom random = new SeededRandom(7);

    assertThat(pinned.pick(TokenAccess.READ, random)).isEqualTo(TokenAccess.READ);
    assertThat(random.seed()).isEqualTo(new SeededRandom(7).seed());
  }

  @Test
  void appendedSeedKeepsItsScenario() {
    List<String> lines = new ArrayList<>(Resources.lines("regression-seeds.txt"));
    lines.add("1");
    Catalog appended = Catalog.parse(lines).get(1L);

    for (long seed = 1; seed <= 50; seed++) {
      assertThat(describe(Plan.of(seed, appended)))
          .as("Append the changed enum to regression-seeds.txt")
          .isEqualTo(describe(Plan.of(seed)));
    }
    assertThat(appended.values(Command.Kind.class)).containsExactly(Command.Kind.values());
    assertThat(appended.values(Server.ErrorState.class))
        .containsExactly(Server.ErrorState.values());
    assertThat(appended.values(TokenAccess.class)).containsExactly(TokenAccess.values());
  }

  /** If this fails, a new draw bypasses the catalog. Do not change the numbers. */
  @Test
  void pinnedSeedsKeepTheirCallsAndFaults() {
    Map<Long, Integer> hashes =
        Catalog.pinnedSeeds().stream()
            .collect(Collectors.toMap(seed -> seed, seed -> describe(Plan.of(seed)).hashCode()));

    assertThat(hashes)
        .containsAllEntriesOf(
            Map.of(
                5380L,
                -1402127709,
                34406256L,
                -1912198321,
                50002033L,
                722908178,
                50005844L,
                -2133451510,
                50007785L,
                -1902609451,
                50013989L,
                -1190952817));
  }

  /**
   * Calls and faults are drawn last, so they change with every draw before them. The result also
   * contains the names of the records, their components, and the operations and faults.
   */
  private static String describe(Plan plan) {
    return plan.swarm().modes() + " " + plan.work() + " " + plan.faults();
  }
}
