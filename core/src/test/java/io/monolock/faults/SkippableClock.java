// SPDX-License-Identifier: Apache-2.0
package io.monolock.faults;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * A locker's timer that runs in real time and can skip ahead.
 *
 * <p>Tests against a real server use TTLs and timeouts too long to elapse by accident on a busy
 * machine, and skip to the refresh, timeout or deadline under test. The server's clock is not
 * affected.
 */
public final class SkippableClock implements Scheduler {

  private static final Scheduler THREAD = Schedulers.newSingle("skippable-clock", true);

  private final Set<Task> pending = ConcurrentHashMap.newKeySet();
  private volatile long skippedNanos;

  /** Moves the clock forward at once. Tasks that become due run asynchronously, in order. */
  public synchronized void skip(Duration duration) {
    skippedNanos += duration.toNanos();
    pending.stream().sorted(Comparator.comparingLong(task -> task.due)).forEach(Task::arm);
  }

  @Override
  public long now(TimeUnit unit) {
    return unit.convert(System.nanoTime() + skippedNanos, NANOSECONDS);
  }

  @Override
  public Disposable schedule(Runnable action) {
    return schedule(action, 0, NANOSECONDS);
  }

  @Override
  public Disposable schedule(Runnable action, long delay, TimeUnit unit) {
    return schedulePeriodically(action, delay, 0, unit);
  }

  @Override
  public Disposable schedulePeriodically(Runnable action, long delay, long period, TimeUnit unit) {
    Task task = new Task(action, unit.toNanos(period));
    task.runAfter(unit.toNanos(delay));
    return task;
  }

  @Override
  public Worker createWorker() {
    Disposable.Composite tasks = Disposables.composite();
    return new Worker() {
      @Override
      public Disposable schedule(Runnable action) {
        return schedule(action, 0, NANOSECONDS);
      }

      @Override
      public Disposable schedule(Runnable action, long delay, TimeUnit unit) {
        return schedulePeriodically(action, delay, 0, unit);
      }

      @Override
      public Disposable schedulePeriodically(
          Runnable action, long delay, long period, TimeUnit unit) {
        Disposable task = SkippableClock.this.schedulePeriodically(action, delay, period, unit);
        tasks.add(task);
        return task;
      }

      @Override
      public void dispose() {
        tasks.dispose();
      }
    };
  }

  private final class Task implements Disposable {
    private final Runnable action;
    private final long period;
    private final Disposable.Swap alarm = Disposables.swap();
    private long due;

    Task(Runnable action, long period) {
      this.action = action;
      this.period = period;
    }

    void runAfter(long delay) {
      synchronized (SkippableClock.this) {
        due = now(NANOSECONDS) + delay;
        pending.add(this);
        arm();
      }
    }

    /** An earlier alarm is left to fire: disposing it could interrupt the running action. */
    void arm() {
      alarm.replace(THREAD.schedule(this::runIfDue, due - now(NANOSECONDS), NANOSECONDS));
    }

    private void runIfDue() {
      synchronized (SkippableClock.this) {
        if (due - now(NANOSECONDS) > 0 || !pending.remove(this) || alarm.isDisposed()) {
          return;
        }
        if (period > 0) {
          runAfter(period);
        }
      }
      action.run();
    }

    @Override
    public void dispose() {
      pending.remove(this);
      alarm.dispose();
    }
  }
}
