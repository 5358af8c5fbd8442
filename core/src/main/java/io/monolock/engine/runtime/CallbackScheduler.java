// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.scheduler.Scheduler;

/** A scheduler that runs tasks on an executor and measures delays with a timer. Thread-safe. */
final class CallbackScheduler implements Scheduler {

  private final Executor executor;
  private final Scheduler timer;

  CallbackScheduler(Executor executor, Scheduler timer) {
    this.executor = executor;
    this.timer = timer;
  }

  @Override
  public Disposable schedule(Runnable task) {
    Disposable scheduled = Disposables.single();
    executor.execute(
        () -> {
          if (!scheduled.isDisposed()) {
            task.run();
          }
        });
    return scheduled;
  }

  @Override
  public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
    Disposable.Composite steps = Disposables.composite();
    steps.add(timer.schedule(() -> steps.add(schedule(task)), delay, unit));
    return steps;
  }

  @Override
  public long now(TimeUnit unit) {
    return timer.now(unit);
  }

  @Override
  public Worker createWorker() {
    return new CallbackWorker();
  }

  private final class CallbackWorker implements Worker {

    private final Disposable.Composite delayedTasks = Disposables.composite();

    @Override
    public Disposable schedule(Runnable task) {
      return CallbackScheduler.this.schedule(
          () -> {
            if (!isDisposed()) {
              task.run();
            }
          });
    }

    @Override
    public Disposable schedule(Runnable task, long delay, TimeUnit unit) {
      Disposable scheduled = CallbackScheduler.this.schedule(task, delay, unit);
      delayedTasks.add(scheduled);
      return scheduled;
    }

    @Override
    public void dispose() {
      delayedTasks.dispose();
    }

    @Override
    public boolean isDisposed() {
      return delayedTasks.isDisposed();
    }
  }
}
