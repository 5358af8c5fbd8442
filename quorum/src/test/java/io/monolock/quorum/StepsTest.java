// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StepsTest {

  private final Steps steps = new Steps();
  private final List<String> done = new ArrayList<>();

  @Test
  void nestedStepRunsAfterOuterStep() {
    steps.execute(
        () -> {
          steps.execute(() -> done.add("inner"));
          done.add("outer");
        });

    assertThat(done).containsExactly("outer", "inner");
  }

  @Test
  void throwingStepDoesNotStopLaterSteps() {
    steps.execute(
        () -> {
          throw new AssertionError("by test");
        });

    steps.execute(() -> done.add("next"));

    assertThat(done).containsExactly("next");
  }
}
