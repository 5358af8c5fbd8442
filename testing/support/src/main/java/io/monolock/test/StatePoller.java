// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Waits until servers reach a state, with a timeout. */
record StatePoller(String subject, Duration timeout) {

  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

  /**
   * Polls until the state is reached. An error reply counts as an unmet condition.
   *
   * @param goal the expected state, for the error message
   * @param missing returns the unmet conditions; empty once the state is reached
   * @throws IllegalStateException on timeout; the message lists the unmet conditions
   */
  void until(String goal, Supplier<List<String>> missing) {
    long end = System.nanoTime() + timeout.toNanos();
    List<String> unmet = poll(missing);
    while (!unmet.isEmpty()) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException(
            "%s must be %s within %s, but %s"
                .formatted(subject, goal, timeout, String.join("; ", unmet)));
      }
      LockSupport.parkNanos(POLL_INTERVAL.toNanos());
      unmet = poll(missing);
    }
  }

  private static List<String> poll(Supplier<List<String>> missing) {
    try {
      return missing.get();
    } catch (RedisException e) {
      return List.of("a server answered " + e);
    }
  }
}
