// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Submits each callback to a scheduler as a separate task, and never loses one. Thread-safe.
 *
 * <p>Tasks that a saturated scheduler rejects are retried in order. A scheduler that is disposed or
 * has rejected tasks for 10 seconds is considered dead. The next submission then moves all tasks
 * that have not started to the fallback executor.
 */
final class SchedulerDispatcher implements Executor {

  private static final Logger LOG = LoggerFactory.getLogger(SchedulerDispatcher.class);

  /** The retry delay doubles from 1 ms to 64 ms. */
  private static final int MAX_DOUBLINGS = 6;

  /** This many retries take about 10 seconds. */
  private static final int MAX_RETRIES = 160;

  private final Scheduler timer;
  private final @Nullable Scheduler publishOn;
  private final Executor fallback;
  private final Set<Task> notStarted = ConcurrentHashMap.newKeySet();
  private final Deque<Task> rejected = new ArrayDeque<>(); // guarded by itself

  /** Lets the common case skip the monitor of {@link #rejected}. */
  private volatile boolean hasRejected;

  private volatile @Nullable Scheduler lastScheduler;
  private volatile boolean rejectionIsFinal;
  private volatile boolean stopped;

  SchedulerDispatcher(Scheduler timer, @Nullable Scheduler publishOn, Executor fallback) {
    this.timer = timer;
    this.publishOn = publishOn;
    this.fallback = fallback;
  }

  @Override
  public void execute(Runnable callback) {
    Task task = new Task(callback);
    notStarted.add(task);
    if (hasRejected) {
      synchronized (rejected) {
        if (!rejected.isEmpty()) {
          rejected.addLast(task);
          return;
        }
      }
    }
    if (!trySubmit(task)) {
      addRejected(task);
    }
  }

  /** Stops retrying, because the timer is about to be disposed. */
  void stop() {
    stopped = true;
    rejectionIsFinal = true;
    if (hasRejected) {
      fallback.execute(() -> retryRejected(0));
    }
  }

  /** Returns false if the scheduler is saturated and the task must be retried. */
  private boolean trySubmit(Task task) {
    Scheduler scheduler = publishOn != null ? publishOn : Schedulers.parallel();
    Scheduler previous = lastScheduler;
    lastScheduler = scheduler;
    if (previous != null && !previous.equals(scheduler) && previous.isDisposed()) {
      moveAllToFallback(); // The application has replaced the default scheduler.
    }
    try {
      scheduler.schedule(task);
      rejectionIsFinal = stopped;
    } catch (RejectedExecutionException e) {
      if (!rejectionIsFinal && !scheduler.isDisposed()) {
        return false;
      }
      moveAllToFallback();
    } catch (Throwable e) {
      LOG.error("Scheduler {} or a scheduler hook threw an exception", scheduler, e);
      fallback.execute(task);
    }
    return true;
  }

  private void addRejected(Task task) {
    boolean first;
    synchronized (rejected) {
      first = rejected.isEmpty();
      rejected.addLast(task);
      hasRejected = true;
    }
    if (first) {
      Contexts.withoutThreadLocals(() -> scheduleRetry(0));
    }
  }

  private void scheduleRetry(int retries) {
    if (retries == MAX_RETRIES) {
      rejectionIsFinal = true;
      LOG.warn(
          "Scheduler {} has rejected tasks for 10 s. Lock callbacks run on a fallback thread"
              + " until it accepts tasks again.",
          lastScheduler);
    }
    try {
      long delay = 1L << Math.min(retries, MAX_DOUBLINGS);
      timer.schedule(() -> retryRejected(retries + 1), delay, MILLISECONDS);
    } catch (RejectedExecutionException e) {
      stop(); // The application has disposed the timer.
    }
  }

  private void retryRejected(int retries) {
    boolean progressed = false;
    while (true) {
      Task task;
      synchronized (rejected) {
        task = rejected.peekFirst();
        if (task == null) {
          hasRejected = false;
          return;
        }
      }
      if (!trySubmit(task)) {
        scheduleRetry(progressed ? 0 : retries);
        return;
      }
      progressed = true;
      synchronized (rejected) {
        rejected.remove(task);
      }
    }
  }

  private void moveAllToFallback() {
    notStarted.forEach(
        task -> {
          if (notStarted.remove(task)) {
            fallback.execute(task.callback);
          }
        });
  }

  /** Runs its callback once, even if it is submitted to several executors. */
  private final class Task implements Runnable {

    private final Runnable callback;

    Task(Runnable callback) {
      this.callback = callback;
    }

    @Override
    public void run() {
      if (notStarted.remove(this)) {
        callback.run();
      }
    }
  }
}
