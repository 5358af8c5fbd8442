// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.monolock.simulation.world.World.Role;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.Exceptions;
import reactor.core.scheduler.Scheduler;

/** A Reactor scheduler on the clock and the simulated threads of one process. */
final class VirtualScheduler implements Scheduler {

  private static final int THREADS = 3;

  private final SimulatedProcess process;
  private final Role role;
  private final long maxSchedulingDelay;
  private final SplittableRandom random;
  private final SimulatedThread[] threads = new SimulatedThread[THREADS];
  private SimulatedThread running;
  private int next;
  private long rejectsUntil;

  /**
   * Creates a scheduler.
   *
   * @param maxSchedulingDelay the longest time that a task waits for a thread
   */
  VirtualScheduler(
      SimulatedProcess process, Role role, long maxSchedulingDelay, SplittableRandom random) {
    this.process = process;
    this.role = role;
    this.maxSchedulingDelay = maxSchedulingDelay;
    this.random = random;
    for (int i = 0; i < THREADS; i++) {
      threads[i] = new SimulatedThread();
    }
    running = threads[0];
  }

  /** A simulated thread, which a task can block. */
  private final class SimulatedThread implements World.Gate {
    long busyUntil;
    long last;

    @Override
    public long opensAt() {
      long opens = process.opensAt();
      return opens == World.NEVER ? opens : Math.max(opens, busyUntil);
    }

    /** Tasks without a delay run in submission order. */
    Disposable run(Runnable task, long delay) {
      if (process.world().now() < rejectsUntil) {
        throw Exceptions.failWithRejected();
      }
      long hop = maxSchedulingDelay == 0 ? 0 : random.nextLong(maxSchedulingDelay);
      long due = process.now() + Math.max(0, delay) + hop;
      if (delay <= 0) {
        last = Math.max(last, due);
        due = last;
      }
      return process.schedule(
          due < 0 ? World.NEVER : due - process.now(),
          this,
          role,
          () -> {
            running = this;
            task.run();
          });
    }
  }

  void rejectUntil(long time) {
    rejectsUntil = Math.max(rejectsUntil, time);
  }

  void block(long until) {
    running.busyUntil = until;
  }

  private SimulatedThread thread() {
    return threads[next++ % THREADS];
  }

  @Override
  public Disposable schedule(Runnable task) {
    return thread().run(task, 0);
  }

  @Override
  public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
    return thread().run(task, unit.toNanos(delay));
  }

  @Override
  public Disposable schedulePeriodically(
      Runnable task, long initialDelay, long period, TimeUnit unit) {
    return repeat(thread(), task, unit.toNanos(initialDelay), unit.toNanos(period));
  }

  private Disposable repeat(SimulatedThread thread, Runnable task, long initialDelay, long period) {
    Disposable.Swap current = Disposables.swap();
    repeat(thread, task, process.now() + initialDelay, period, current);
    return current;
  }

  private void repeat(
      SimulatedThread thread, Runnable task, long due, long period, Disposable.Swap current) {
    current.replace(
        thread.run(
            () -> {
              task.run();
              if (!current.isDisposed()) {
                repeat(thread, task, due + period, period, current);
              }
            },
            Math.max(1, due - process.now())));
  }

  @Override
  public long now(TimeUnit unit) {
    return unit.convert(process.now(), NANOSECONDS);
  }

  @Override
  public Worker createWorker() {
    return new SingleThreadWorker(thread());
  }

  /** Runs its tasks on one thread, until it is disposed. */
  private final class SingleThreadWorker implements Worker {

    private final SimulatedThread thread;
    private boolean disposed;

    SingleThreadWorker(SimulatedThread thread) {
      this.thread = thread;
    }

    private Runnable unlessDisposed(Runnable task) {
      if (disposed) {
        throw Exceptions.failWithRejected();
      }
      return () -> {
        if (!disposed) {
          task.run();
        }
      };
    }

    @Override
    public Disposable schedule(Runnable task) {
      return thread.run(unlessDisposed(task), 0);
    }

    @Override
    public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
      return thread.run(unlessDisposed(task), unit.toNanos(delay));
    }

    @Override
    public Disposable schedulePeriodically(
        Runnable task, long initialDelay, long period, TimeUnit unit) {
      return repeat(thread, unlessDisposed(task), unit.toNanos(initialDelay), unit.toNanos(period));
    }

    @Override
    public void dispose() {
      disposed = true;
    }

    @Override
    public boolean isDisposed() {
      return disposed;
    }
  }
}
