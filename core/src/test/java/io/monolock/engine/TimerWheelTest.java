// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.engine.runtime.EngineLock;
import io.monolock.engine.runtime.TimerWheel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.test.scheduler.VirtualTimeScheduler;

class TimerWheelTest {

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final LockedWheel wheel = new LockedWheel(time);
  private final AtomicInteger runs = new AtomicInteger();

  @ParameterizedTest
  @ValueSource(
      strings = {
        "PT0.000000001S",
        "PT0.05S",
        "PT0.1S",
        "PT0.100000001S",
        "PT0.25S",
        "PT59.95S",
        "PT1M",
        "PT1M0.05S",
        "PT2M30.333S",
        "PT2H"
      })
  void taskRunsExactlyAtDueTime(Duration delay) {
    time.advanceTimeBy(Duration.ofMillis(33));
    wheel.after(delay, runs::incrementAndGet);

    time.advanceTimeBy(delay.minusNanos(1));
    assertThat(runs).hasValue(0);
    time.advanceTimeBy(Duration.ofNanos(1));
    assertThat(runs).hasValue(1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 9_000, 200_000})
  void postponedTaskRunsOnlyAtItsNewTime(long millisLater) {
    Duration delay = Duration.ofSeconds(1).plusMillis(millisLater);
    wheel.afterPostponing(Duration.ofSeconds(1), delay, runs::incrementAndGet);

    time.advanceTimeBy(delay.minusNanos(1));
    assertThat(runs).hasValue(0);
    time.advanceTimeBy(Duration.ofNanos(1));
    assertThat(runs).hasValue(1);
  }

  @Test
  void overdueTaskRunsImmediately() {
    wheel.at(time.now(TimeUnit.NANOSECONDS) - 1, runs::incrementAndGet);
    time.advanceTime();

    assertThat(runs).hasValue(1);
  }

  @Test
  void everyTaskRunsOnceWhenClockJumpsTwoHours() {
    List<Long> ranAt = new ArrayList<>();
    for (int minute = 1; minute <= 2 * 60; minute++) {
      wheel.after(Duration.ofMinutes(minute), () -> ranAt.add(time.now(TimeUnit.MINUTES)));
    }

    time.advanceTimeBy(Duration.ofHours(2));

    assertThat(ranAt).hasSize(2 * 60).isSorted().endsWith(2L * 60).startsWith(1L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"PT0.05S", "PT10S", "PT2H"})
  void cancelledTaskDoesNotRun(Duration delay) {
    wheel.after(delay, runs::incrementAndGet).dispose();

    time.advanceTimeBy(delay.multipliedBy(2));

    assertThat(runs).hasValue(0);
  }

  @Test
  void cancelledTasksAreRemovedImmediately() {
    List<Disposable> tasks = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      tasks.add(wheel.after(Duration.ofHours(i), runs::incrementAndGet));
    }

    tasks.forEach(Disposable::dispose);

    assertThat(wheel.size()).isZero();
  }

  @Test
  void emptyWheelStopsTicking() {
    wheel.after(Duration.ofSeconds(5), runs::incrementAndGet);
    time.advanceTimeBy(Duration.ofSeconds(6));
    long scheduled = time.getScheduledTaskCount();

    time.advanceTimeBy(Duration.ofHours(1));

    assertThat(time.getScheduledTaskCount()).isEqualTo(scheduled);
  }

  @Test
  void wheelResumesTickingForNewTask() {
    wheel.after(Duration.ofSeconds(5), runs::incrementAndGet);
    time.advanceTimeBy(Duration.ofHours(1));

    wheel.after(Duration.ofSeconds(5), runs::incrementAndGet);
    time.advanceTimeBy(Duration.ofSeconds(5));

    assertThat(runs).hasValue(2);
  }

  @Test
  void stoppedWheelRunsAndRetainsNoTasks() {
    wheel.after(Duration.ofMillis(50), runs::incrementAndGet);
    wheel.after(Duration.ofSeconds(5), runs::incrementAndGet);

    wheel.stop();
    wheel.after(Duration.ofSeconds(5), runs::incrementAndGet);
    time.advanceTimeBy(Duration.ofMinutes(1));

    assertThat(runs).hasValue(0);
    assertThat(wheel.size()).isZero();
  }

  @Test
  void hundredThousandTasksRunAtTheirDueTimes() {
    Random random = new Random(1);
    AtomicInteger wrong = new AtomicInteger();
    for (int i = 0; i < 100_000; i++) {
      long at = (long) (random.nextDouble() * Duration.ofMinutes(3).toNanos());
      wheel.at(
          at,
          () -> {
            runs.incrementAndGet();
            if (time.now(TimeUnit.NANOSECONDS) != at) {
              wrong.incrementAndGet();
            }
          });
    }

    time.advanceTimeBy(Duration.ofMinutes(3));

    assertThat(runs).hasValue(100_000);
    assertThat(wrong).hasValue(0);
  }

  @RepeatedTest(2)
  void concurrentSchedulingAndCancellingLosesNoTask() throws Exception {
    Scheduler timer = Schedulers.newSingle("wheel-test");
    ExecutorService threads = Executors.newFixedThreadPool(4);
    try {
      LockedWheel wheel = new LockedWheel(timer);
      int each = 500;
      CountDownLatch toRun = new CountDownLatch(4 * each);
      AtomicInteger early = new AtomicInteger();
      for (int t = 0; t < 4; t++) {
        Random random = new Random(t);
        threads.execute(
            () -> {
              for (int i = 0; i < each; i++) {
                long at = wheel.now() + random.nextInt((int) Duration.ofMillis(400).toNanos());
                wheel.after(Duration.ofHours(1), runs::incrementAndGet).dispose();
                wheel.at(
                    at,
                    () -> {
                      if (wheel.now() < at) {
                        early.incrementAndGet();
                      }
                      toRun.countDown();
                    });
              }
            });
      }

      assertThat(toRun.await(25, TimeUnit.SECONDS)).isTrue();
      assertThat(early).hasValue(0);
      assertThat(runs).hasValue(0);
      assertThat(wheel.size()).isZero();
    } finally {
      threads.shutdownNow();
      timer.dispose();
    }
  }

  @Test
  void tasksWithSameDueTimeRunInOrderInOneSchedulerTask() {
    List<Integer> order = new ArrayList<>();
    IntStream.range(0, 100).forEach(i -> wheel.after(Duration.ofMillis(50), () -> order.add(i)));
    assertThat(time.getScheduledTaskCount()).isOne();

    time.advanceTimeBy(Duration.ofMillis(50));

    assertThat(order).hasSize(100).isSorted();
  }

  /** Calls the wheel under its lock, as the engine does. */
  private static final class LockedWheel {
    private final EngineLock lock = new EngineLock();
    private final TimerWheel wheel;

    LockedWheel(Scheduler timer) {
      wheel = new TimerWheel(lock, timer);
    }

    long now() {
      return wheel.now();
    }

    Disposable after(Duration delay, Runnable task) {
      TimerWheel.Timeout timeout = lock.call(() -> wheel.after(delay, task));
      return () -> lock.run(() -> wheel.cancel(timeout));
    }

    void afterPostponing(Duration first, Duration then, Runnable task) {
      lock.run(() -> wheel.postpone(wheel.after(first, task), now() + then.toNanos()));
    }

    void at(long time, Runnable task) {
      lock.run(() -> wheel.at(time, task));
    }

    void stop() {
      lock.run(wheel::stop);
    }

    int size() {
      return lock.call(wheel::size);
    }
  }
}
