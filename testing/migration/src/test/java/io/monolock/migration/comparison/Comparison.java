// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.FutureTask;

/**
 * The outcomes of one scenario on the original library and on Monolock's adapter.
 *
 * <p>The adapter must give the original's outcome or a safer one. A test that asserts different
 * outcomes is listed in the adapter's Javadoc.
 */
record Comparison(List<String> original, List<String> monolock) {

  @FunctionalInterface
  interface Scenario {
    /** Returns the outcome: what the application observed, in order. */
    List<String> run(Deployment deployment) throws Exception;
  }

  /** Runs the scenario on both implementations at once, each against its own server. */
  static Comparison compare(Scenario scenario) throws Exception {
    try (Deployment original = Deployment.ofOriginal();
        Deployment monolock = Deployment.ofMonolock()) {
      FutureTask<List<String>> onOriginal = new FutureTask<>(() -> scenario.run(original));
      Thread thread = new Thread(onOriginal, "original");
      thread.start();
      try {
        List<String> onMonolock = scenario.run(monolock);
        return new Comparison(onOriginal.get(), onMonolock);
      } finally {
        thread.interrupt();
        thread.join();
      }
    }
  }

  void assertBoth(String... outcome) {
    assertDifference(List.of(outcome), List.of(outcome));
  }

  void assertDifference(List<String> onOriginal, List<String> onMonolock) {
    assertThat(this).isEqualTo(new Comparison(onOriginal, onMonolock));
  }
}
