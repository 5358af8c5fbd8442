// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.Caller;
import io.monolock.benchmarks.contender.Contender;
import io.monolock.benchmarks.report.Metric;
import io.monolock.benchmarks.report.Sample;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import reactor.core.publisher.Mono;

/** Callers that contend for one key. An operation is a grant, and its time is the wait for it. */
public final class HotKey extends MeasuredWorkload {

  private static final int CHECKED_CALLS = 400_000;

  /** One in so many holders holds the lock so long that a violation of exclusion is noticed. */
  private static final int LONG_HOLD_INTERVAL = 1_024;

  private static final long LONG_NANOS = 200_000;

  private final OvertakingCounter overtaking = new OvertakingCounter(CHECKED_CALLS);
  private final AtomicInteger holders = new AtomicInteger();
  private final AtomicInteger violations = new AtomicInteger();
  private final CallerLoops loops;

  /**
   * Sets the callers up.
   *
   * @param contender the contender
   * @param waiters the count of callers
   */
  public HotKey(Contender contender, int waiters) {
    // a new key for each window, without waiters of the last one
    String key = "hot:" + Long.toHexString(System.nanoTime());
    loops =
        new CallerLoops(
            IntStream.rangeClosed(1, waiters)
                .mapToObj(number -> contender.caller(List.of(key), number))
                .map(HotLoop::new)
                .toList());
  }

  @Override
  public void start() {
    loops.start();
  }

  @Override
  public Sample sample() {
    return statistics
        .sample()
        .with(Metric.VIOLATIONS, violations.get())
        .with(Metric.OVERTAKEN, overtaking.overtaken());
  }

  @Override
  public void stop() {
    loops.stop();
  }

  private final class HotLoop extends CallerLoop {

    private int ticket;

    HotLoop(Caller caller) {
      super(caller, statistics);
    }

    @Override
    void subscribe(Mono<?> call) {
      int current = overtaking.arrive();
      ticket = current;
      super.subscribe(call);
      overtaking.subscribed(current);
    }

    @Override
    public void run() {
      if (holders.incrementAndGet() > 1) {
        violations.incrementAndGet();
      }
      overtaking.granted(ticket);
      long now = System.nanoTime();
      statistics.done(now - begin);
      if (ThreadLocalRandom.current().nextInt(LONG_HOLD_INTERVAL) == 0) {
        holdUntil(now + LONG_NANOS);
      }
      holders.decrementAndGet();
    }

    private void holdUntil(long end) {
      while (System.nanoTime() - end < 0) {
        Thread.onSpinWait();
      }
    }

    @Override
    void done(long begin) {
      // recorded at the grant
    }
  }
}
