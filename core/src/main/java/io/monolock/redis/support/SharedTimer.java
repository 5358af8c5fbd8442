// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.support;

import java.time.Duration;
import java.util.concurrent.Future;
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

  private static final ScheduledThreadPoolExecutor EXECUTOR = executor();

  private static final Scheduler SCHEDULER = Schedulers.fromExecutorService(EXECUTOR, "monolock");

  private SharedTimer() {}

  /** Returns this timer as a scheduler, which must not be disposed. */
  public static Scheduler scheduler() {
    return SCHEDULER;
  }

  private static ScheduledThreadPoolExecutor executor() {
    ScheduledThreadPoolExecutor executor = new ScheduledThreadPoolExecutor(1, SharedTimer::thread);
    executor.setKeepAliveTime(1, TimeUnit.SECONDS);
    executor.allowCoreThreadTimeOut(true);
    executor.setRemoveOnCancelPolicy(true);
    return executor;
  }

  private static Thread thread(Runnable work) {
    Thread thread =
        new Thread(null, work, "monolock-redis-delays", 0, /* inheritThreadLocals= */ false);
    thread.setDaemon(true);
    // An inherited class loader would keep an undeployed application in memory.
    thread.setContextClassLoader(null);
    return thread;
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
}
