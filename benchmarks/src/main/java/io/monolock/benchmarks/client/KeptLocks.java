// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Contender;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Holds many locks and keeps them alive. */
final class KeptLocks extends IdleWorkload {

  private static final int AT_A_TIME = 256;
  private static final long TIMEOUT_SECONDS = 120;

  private final Contender contender;
  private final int locks;
  private final String prefix;
  private final int keys;

  /**
   * The locks that create what all locks share, and so do not count toward the heap. They stay
   * held: if Redisson releases its last lock and takes another within a period, it refreshes twice
   * as often.
   */
  private final int first;

  private long heapBefore;

  KeptLocks(Contender contender, int locks, String prefix, int keys) {
    this.contender = contender;
    this.locks = locks;
    this.prefix = prefix;
    this.keys = keys;
    this.first = locks / 100;
  }

  @Override
  public void start() {
    fill(0, first);
    heapBefore = ProcessMeter.heapInUse();
    fill(first, locks);
  }

  private void fill(int from, int to) {
    Semaphore room = new Semaphore(AT_A_TIME);
    Runnable granted = room::release;
    for (int number = from + 1; number <= to; number++) {
      await(room, 1);
      subscriptions.add(
          contender.caller(List.of(prefix + (1 + (number - 1) % keys)), number).hold(granted));
    }
    await(room, AT_A_TIME);
  }

  private static void await(Semaphore room, int permits) {
    try {
      if (!room.tryAcquire(permits, TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new IllegalStateException("Free keys are not granted");
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public Sample sample() {
    double heap = ProcessMeter.heapInUse() - heapBefore;
    return subscriptions.sample().with(Metric.HEAP, heap / (locks - first));
  }
}
