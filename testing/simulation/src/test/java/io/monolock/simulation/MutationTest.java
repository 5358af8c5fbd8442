// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.simulation.check.Violation;
import io.monolock.simulation.redis.LuaAvailable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Random seeds find one-line bugs in the production code. */
@ExtendWith(LuaAvailable.class)
class MutationTest {
  private static final int MAX_SEEDS = 600;

  /** Returns the first seed that violates an invariant, and the violation. */
  public static final class Search implements Supplier<Optional<String>> {
    private final boolean needsLoad;
    private final int firstSeed;

    public Search(boolean needsLoad, int firstSeed) {
      this.firstSeed = firstSeed;
      this.needsLoad = needsLoad;
    }

    @Override
    public Optional<String> get() {
      return LongStream.range(firstSeed, firstSeed + MAX_SEEDS)
          .filter(seed -> !needsLoad || Plan.of(seed).load() != null)
          .mapToObj(seed -> signature(seed).map(found -> seed + " " + found))
          .flatMap(Optional::stream)
          .findFirst();
    }

    static Optional<String> signature(long seed) {
      return Optional.ofNullable(
              SimulationRun.run(
                      Plan.of(seed), false, KnownFailures.load()::contains, InjectedBug.NONE)
                  .violation())
          .map(Violation::signature);
    }
  }

  @Tag("thorough")
  @Tag("full")
  @ParameterizedTest
  @EnumSource
  void mutationCausesViolation(Mutation mutation, @TempDir Path folder) throws Exception {
    try (MutantLoader loader = MutantLoader.of(mutation, folder)) {
      Supplier<?> search =
          (Supplier<?>)
              loader
                  .loadClass(Search.class.getName())
                  .getConstructor(boolean.class, int.class)
                  .newInstance(mutation.needsLoad(), mutation.firstSeed());
      Optional<?> found = (Optional<?>) search.get();

      assertThat(found).as("A violation within %d seeds", MAX_SEEDS).isPresent();
      String finding = (String) found.orElseThrow();
      System.out.println(mutation + " is found by seed " + finding);
      long seed = Long.parseLong(finding.substring(0, finding.indexOf(' ')));
      assertThat(Search.signature(seed)).as("Seed %d without the mutation", seed).isEmpty();
    }
  }

  @ParameterizedTest
  @EnumSource
  void mutationStillMatchesProductionSource(Mutation mutation) throws IOException {
    assertThat(MutantLoader.mutate(mutation)).contains(mutation.replacement);
  }
}
