// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Runs many callbacks in few tasks on {@code Schedulers.parallel()}, because scheduling a task
 * costs more than a typical callback. Thread-safe.
 *
 * <p>A group of workers drains one queue. One worker suffices for most loads, and keeps a contended
 * lock on one thread. While callbacks are queued, a watchdog on the timer checks the progress. If
 * it is slow, the group grows. If there is none, because a callback occupies its thread or the
 * scheduler has dropped its tasks, a new group starts. Workers of an old group continue until the
 * queue is empty.
 */
public final class BatchingDispatcher implements Executor {

  private static final int MAX_WORKERS = Runtime.getRuntime().availableProcessors();

  /** The group grows if fewer callbacks start between two checks. */
  private static final int MIN_PROGRESS = 128;

  /** A worker yields its thread to other tasks after this many callbacks. */
  private static final int BATCH_SIZE = 64;

  /** An additional worker retires if it finishes a batch within this time. */
  private static final long FAST_BATCH = MILLISECONDS.toNanos(1);

  private static final long MIN_CHECK_MILLIS = 2;
  private static final long MAX_CHECK_MILLIS = 256;

  private final Scheduler timer;
  private final Executor fallback;
  private final Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();
  private final AtomicLong started = new AtomicLong();
  private final AtomicBoolean checkScheduled = new AtomicBoolean();

  /** The number of workers in the current group. */
  private volatile AtomicInteger currentGroup = new AtomicInteger();

  public BatchingDispatcher(Scheduler timer, Executor fallback) {
    this.timer = timer;
    this.fallback = fallback;
  }

  @Override
  public void execute(Runnable callback) {
    callbacks.add(callback);
    AtomicInteger group = currentGroup;
    if (group.get() == 0 && group.compareAndSet(0, 1)) {
      scheduleWorker(group);
    }
    scheduleCheck(MIN_CHECK_MILLIS);
  }

  private void scheduleWorker(AtomicInteger group) {
    try {
      Schedulers.parallel().schedule(() -> runBatch(group));
    } catch (RejectedExecutionException e) {
      fallback.execute(() -> runBatch(group));
    }
  }

  private void runBatch(AtomicInteger group) {
    long startedAt = timer.now(NANOSECONDS);
    for (int i = 0; i < BATCH_SIZE; i++) {
      Runnable callback = callbacks.poll();
      if (callback != null) {
        started.incrementAndGet();
        CallbackExecutor.runSafely(callback);
        boolean unused = Thread.interrupted(); // An interrupt must not leak into the next callback.
      } else {
        group.decrementAndGet();
        if (callbacks.isEmpty() || !group.compareAndSet(0, 1)) {
          return;
        }
      }
    }
    if (timer.now(NANOSECONDS) - startedAt >= FAST_BATCH || !tryRetire(group)) {
      scheduleWorker(group);
    }
  }

  private static boolean tryRetire(AtomicInteger group) {
    int size = group.get();
    return size > 1 && group.compareAndSet(size, size - 1);
  }

  private void scheduleCheck(long delayMillis) {
    if (!checkScheduled.get() && checkScheduled.compareAndSet(false, true)) {
      long startedBefore = started.get();
      try {
        timer.schedule(() -> checkProgress(startedBefore, delayMillis), delayMillis, MILLISECONDS);
      } catch (RejectedExecutionException e) {
        checkScheduled.set(false);
        startNewGroup(); // The locker is closed, so there is no watchdog.
      }
    }
  }

  private void checkProgress(long startedBefore, long delayMillis) {
    checkScheduled.set(false);
    if (callbacks.isEmpty()) {
      return;
    }
    long progress = started.get() - startedBefore;
    if (progress == 0) {
      startNewGroup();
      scheduleCheck(Math.min(2 * delayMillis, MAX_CHECK_MILLIS));
      return;
    }
    if (progress < MIN_PROGRESS) {
      doubleGroup();
    }
    scheduleCheck(MIN_CHECK_MILLIS);
  }

  private void doubleGroup() {
    AtomicInteger group = currentGroup;
    int size = group.get();
    int newSize = Math.min(2 * size, MAX_WORKERS);
    if (size < newSize && group.compareAndSet(size, newSize)) {
      for (int i = size; i < newSize; i++) {
        scheduleWorker(group);
      }
    }
  }

  private void startNewGroup() {
    AtomicInteger group = new AtomicInteger(1);
    currentGroup = group;
    scheduleWorker(group);
  }
}
