// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;

/** Saturating arithmetic on times and durations in nanoseconds. */
public final class Nanos {

  /** A time after all other times. */
  public static final long NEVER = Long.MAX_VALUE;

  /** A time before all other times. */
  public static final long PAST = Long.MIN_VALUE;

  private Nanos() {}

  public static long of(Duration duration) {
    return NANOSECONDS.convert(duration);
  }

  public static long sum(long time, long nanos) {
    long sum = time + nanos;
    if (((time ^ sum) & (nanos ^ sum)) < 0) {
      return nanos < 0 ? PAST : NEVER;
    }
    return sum;
  }

  public static long after(long time, Duration duration) {
    return sum(time, of(duration));
  }
}
