// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;

/**
 * One request of a scheduler to run a job.
 *
 * @param period the interval, or the time until the next occurrence; cut to the longest TTL
 * @param delay how late the trigger is, by the scheduler's own clock
 */
public record JobTrigger(Kind kind, Instant scheduledAt, Duration period, Duration delay) {

  /** The longest TTL of any store. */
  public static final Duration LONGEST = Duration.ofDays(365);

  /** What makes two triggers ask for the same run. */
  public enum Kind {
    /** They have the same scheduled time. */
    OCCURRENCE,
    /** The second comes less than a period after the start of the run. */
    FIXED_RATE,
    /** The second comes less than a period after its end. */
    FIXED_DELAY
  }

  /** Limits the period. */
  public JobTrigger {
    period = shorter(period, LONGEST);
  }

  /** Returns half the period, or the limit if that is shorter. */
  Duration halfPeriodUpTo(Duration limit) {
    return shorter(period.dividedBy(2), limit);
  }

  static Duration shorter(Duration one, Duration other) {
    return Collections.min(List.of(one, other));
  }
}
