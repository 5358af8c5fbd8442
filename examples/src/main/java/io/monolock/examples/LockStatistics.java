// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import io.monolock.LockObserver;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Collects wait times and refresh counts from all instances. */
final class LockStatistics implements LockObserver {

  private static final int SIGNIFICANT_DIGITS = 3;

  private final Histogram waitMicros = new ConcurrentHistogram(SIGNIFICANT_DIGITS);
  private final AtomicLong refreshes = new AtomicLong();

  @Override
  public void acquired(long id, Set<String> keys, Duration waited, int attempts) {
    waitMicros.recordValue(waited.toNanos() / 1_000);
  }

  @Override
  public void refreshed(long id, Set<String> keys) {
    refreshes.incrementAndGet();
  }

  long acquisitions() {
    return waitMicros.getTotalCount();
  }

  long refreshes() {
    return refreshes.get();
  }

  /** Returns the wait time at a percentile; 100 is the maximum. */
  Duration waitAt(double percentile) {
    return Duration.of(waitMicros.getValueAtPercentile(percentile), ChronoUnit.MICROS);
  }
}
