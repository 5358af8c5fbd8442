// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/** The time scale of the scenarios. */
final class Timing {

  /** The limit for anything that is expected to happen. */
  static final Duration TIMEOUT = Duration.ofSeconds(40);

  /** A lease that is neither refreshed nor expires during a scenario. */
  static final Duration LONG_LEASE = Duration.ofHours(1);

  /** A lease that a scenario lets expire. */
  static final Duration EXPIRING_LEASE = Duration.ofSeconds(3);

  /** A lease that a busy machine can still refresh in time. */
  static final Duration REFRESHED_LEASE = Duration.ofSeconds(6);

  private Timing() {}

  static void await(String description, Callable<Boolean> condition) {
    Awaitility.await(description)
        .dontCatchUncaughtExceptions() // Uncaught exceptions may belong to a concurrent scenario.
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(50))
        .atMost(TIMEOUT)
        .until(condition);
  }

  /** Simulates work that takes longer than the given time. */
  static void outlast(Duration time) throws InterruptedException {
    Thread.sleep(time.plusMillis(200).toMillis());
  }
}
