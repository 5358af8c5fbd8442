// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import io.monolock.internal.Threads;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * The timer for the delays and timeouts of the Redis store. All stores share its dedicated thread,
 * so that no other work delays them, and the thread ends when it is idle. Tasks must be short and
 * must not block.
 */
public final class SharedTimer {

  private static final ScheduledThreadPoolExecutor EXECUTOR = new TimerExecutor();

  private static final Scheduler SCHEDULER = Schedulers.fromExecutorService(EXECUTOR, "monolock");

  private SharedTimer() {}

  /** Returns this timer as a scheduler, which must not be disposed. */
  public static Scheduler scheduler() {
    return SCHEDULER;
  }

  public static void execute(Runnable task) {
    EXECUTOR.execute(task);
  }

  public static Future<?> schedule(Duration delay, Runnable task) {
    return EXECUTOR.schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Completes after the delay, measured from subscription. */
  public static Mono<Void> delay(Duration delay) {
    return Mono.create(
        sink -> {
          Future<?> end = schedule(delay, sink::success);
          sink.onCancel(() -> cancel(end));
        });
  }

  /**
   * Cancels a task on the timer's thread, because removing it from the queue may block on a lock.
   */
  public static void cancel(Future<?> task) {
    EXECUTOR.execute(() -> task.cancel(false));
  }

  /**
   * Runs each one-shot task with the context class loader of its submitter, because the thread may
   * serve several applications. {@code execute} and {@code submit} call {@code schedule}.
   */
  private static final class TimerExecutor extends ScheduledThreadPoolExecutor {
    TimerExecutor() {
      super(1, task -> Threads.OF_LIBRARY.newThread("monolock-redis-delays", task));
      setKeepAliveTime(1, TimeUnit.SECONDS);
      allowCoreThreadTimeOut(true);
      setRemoveOnCancelPolicy(true);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
      return schedule(Executors.callable(task), delay, unit);
    }

    @Override
    public <T> ScheduledFuture<T> schedule(Callable<T> task, long delay, TimeUnit unit) {
      return super.schedule(Threads.ofCaller().withLoader(task), delay, unit);
    }
  }
}
