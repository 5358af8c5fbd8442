// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import io.monolock.LockOptions;
import java.time.Duration;
import java.util.Locale;
import reactor.util.retry.Retry;

/**
 * The parameters of the demo.
 *
 * @param seats the number of seats
 * @param instances the number of service instances
 * @param buyers the number of concurrent buyers per instance
 * @param ttl the lease duration
 * @param hold the delay between a sale's read and its write
 */
record SalePlan(int seats, int instances, int buyers, Duration ttl, Duration hold) {

  /** Without a lock, lost updates keep raising the seat count, so that run needs a time limit. */
  static final Duration LONGEST_UNGUARDED_SALE = Duration.ofSeconds(10);

  private static final Duration LONGEST_HOLD = Duration.ofMinutes(1);

  SalePlan {
    ttl = LockOptions.of(ttl).ttl(); // validates the range
    check("seats", seats, 100_000);
    check("instances", instances, 100);
    check("buyers", buyers, 10_000);
    if (hold.isNegative() || hold.compareTo(LONGEST_HOLD) > 0) {
      throw new IllegalArgumentException("hold must be between 0 and 1 minute, was " + hold);
    }
  }

  private static void check(String name, int value, int most) {
    if (value < 1 || value > most) {
      throw new IllegalArgumentException(
          String.format(Locale.ROOT, "%s must be between 1 and %d, was %d", name, most, value));
    }
  }

  /** Returns the lock options that all instances use. */
  LockOptions lockOptions() {
    return LockOptions.of(ttl)
        .fenced(true)
        .waitAtMost(longestSale())
        .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(20)));
  }

  /** Returns a generous timeout for selling all seats sequentially. */
  Duration longestSale() {
    return Duration.ofMinutes(2).plus(hold.multipliedBy(2L * seats));
  }

  /** Returns the timeout for the whole demo. */
  Duration longestRun() {
    return LONGEST_UNGUARDED_SALE.plus(longestSale()).plusMinutes(1);
  }
}
