// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;

/**
 * Schedules the engine's deadlines, refreshes and timeouts. Requires the engine lock, and runs each
 * task as a transition of its own, so a cancelled task never runs.
 *
 * <p>Almost every task is cancelled before it is due, because the response arrives or the lock is
 * released. A distant task is therefore only linked into one of a ring of buckets, which is cheap.
 * One {@code Flux.interval} advances over the ring while there are tasks, and passes those that are
 * about to be due to the scheduler. The tick can thus be coarse while tasks still run at their
 * exact time. Tasks with the same due time share one scheduler task and run back to back.
 *
 * <p>A task beyond the horizon waits in the last bucket before it and is then placed again.
 */
public final class TimerWheel {

  private static final Logger LOG = LoggerFactory.getLogger(TimerWheel.class);
  private static final long TICK = MILLISECONDS.toNanos(100);
  private static final long HORIZON = SECONDS.toNanos(60);

  /** A little longer than the horizon, so that a late tick does not mix two rounds. */
  private static final int RING_SIZE = (int) (HORIZON / TICK) + 40;

  private final EngineLock lock;
  private final Scheduler scheduler;
  private final Bucket[] ring = new Bucket[RING_SIZE];

  /** The tasks that were passed to the scheduler, by due time. */
  private final Map<Long, Bucket> imminent = new HashMap<>();

  /** The last tick whose tasks have left the ring. */
  private long lastTick = Long.MIN_VALUE;

  private int size;
  private boolean ticking;
  private boolean stopped;

  public TimerWheel(EngineLock lock, Scheduler scheduler) {
    this.lock = lock;
    this.scheduler = scheduler;
    Arrays.setAll(ring, index -> new Bucket());
  }

  /** Returns the scheduler's time in nanoseconds. Does not require the engine lock. */
  public long now() {
    return scheduler.now(NANOSECONDS);
  }

  /** Schedules a task for the given time, or as soon as possible if that time has passed. */
  public Timeout at(long time, Runnable task) {
    return place(new Timeout(time, task, false), now());
  }

  /** Returns the task's pending timeout if it is due by that time, and otherwise replaces it. */
  public Timeout by(long time, @Nullable Timeout pending, Runnable task) {
    if (pending != null && pending.isDueBy(time)) {
      return pending;
    }
    cancel(pending);
    return at(time, task);
  }

  public Timeout after(Duration delay, Runnable task) {
    long now = now();
    return place(new Timeout(Nanos.after(now, delay), task, false), now);
  }

  /** Like {@link #after}, but runs the task early if the wheel stops, so that no caller hangs. */
  public Timeout afterOrOnStop(Duration delay, Runnable task) {
    long now = now();
    return place(new Timeout(Nanos.after(now, delay), task, true), now);
  }

  /**
   * Runs a task at a fixed rate on its own {@code Flux.interval}, until the wheel stops or the task
   * is no longer needed. The interval ends itself at its next tick. Cancelling it from another
   * thread would contend for the scheduler's lock, and interrupt a running task.
   */
  public void every(long period, long firstTime, Runnable task, BooleanSupplier isNeeded) {
    scheduleAfterUnlock(
        () -> {
          Duration delay = Duration.ofNanos(Math.max(0, firstTime - now()));
          Flux.interval(delay, Duration.ofNanos(period), scheduler)
              .takeWhile(
                  count -> lock.call(() -> isNeeded.getAsBoolean() && runUnlessStopped(task)))
              .subscribe(null, TimerWheel::logSchedulerFailure);
        });
  }

  private boolean runUnlessStopped(Runnable task) {
    if (!stopped) {
      runSafely(task);
    }
    return !stopped;
  }

  /** Completes after the delay. It is subscribed and signals without the engine lock. */
  public Mono<Void> delay(Duration delay) {
    return Mono.create(
        sink -> {
          Timeout timeout = lock.call(() -> after(delay, () -> lock.afterUnlock(sink::success)));
          sink.onCancel(() -> lock.run(() -> cancel(timeout)));
        });
  }

  /** Cancels a task. Does nothing if it is null, has run or is already cancelled. */
  public void cancel(@Nullable Timeout timeout) {
    lock.assertHeld();
    if (timeout != null && timeout.bucket != null) {
      timeout.bucket.remove(timeout);
    }
  }

  /**
   * Moves a task to a later time. It stays in its bucket until that is due, so this costs almost
   * nothing. A task that is about to run may still run at its former time.
   */
  public void postpone(@Nullable Timeout timeout, long time) {
    lock.assertHeld();
    if (timeout != null) {
      timeout.time = Math.max(timeout.time, time);
    }
  }

  /** Runs the tasks of {@link #afterOrOnStop} after this transition, and drops all other tasks. */
  public void stop() {
    stopped = true;
    List<Bucket> buckets = new ArrayList<>(imminent.values());
    Arrays.stream(ring).filter(bucket -> !bucket.isEmpty()).forEach(buckets::add);
    lock.afterUnlock(() -> buckets.forEach(this::runAll));
  }

  /** Returns the number of pending tasks. */
  public int size() {
    return size;
  }

  private Timeout place(Timeout timeout, long now) {
    lock.assertHeld();
    long tick = Math.floorDiv(Math.min(timeout.time, now + HORIZON), TICK);
    if (stopped) {
      Bucket bucket = new Bucket();
      bucket.add(timeout);
      lock.afterUnlock(() -> runAll(bucket));
    } else if (timeout.time < now + TICK || tick <= lastTick) {
      imminent.computeIfAbsent(timeout.time, this::newImminentBucket).add(timeout);
    } else {
      ring[Math.floorMod(tick, RING_SIZE)].add(timeout);
      if (!ticking) {
        ticking = true;
        scheduleAfterUnlock(this::startTicking);
      }
    }
    return timeout;
  }

  /** The scheduler task is never cancelled, because that would contend for the scheduler's lock. */
  private Bucket newImminentBucket(long time) {
    Bucket bucket = new Bucket();
    Runnable onDue =
        () -> {
          lock.run(() -> imminent.remove(time));
          runAll(bucket);
        };
    scheduleAfterUnlock(
        () -> {
          try {
            scheduler.schedule(onDue, Math.max(0, time - now()), NANOSECONDS);
          } catch (RejectedExecutionException e) {
            logSchedulerFailure(e);
          }
        });
    return bucket;
  }

  /** Every task on the scheduler serves all callers, whichever of them has caused it. */
  private void scheduleAfterUnlock(Runnable scheduling) {
    lock.afterUnlock(() -> Contexts.withoutThreadLocals(scheduling));
  }

  private void startTicking() {
    Flux.interval(Duration.ofNanos(TICK), scheduler)
        .onBackpressureDrop()
        .takeWhile(count -> tick())
        .subscribe(null, TimerWheel::logSchedulerFailure);
  }

  /** Moves the tasks of the next tick out of the ring, and returns whether to keep ticking. */
  private boolean tick() {
    for (Bucket bucket : lock.call(this::detachDueBuckets)) {
      drain(bucket, timeout -> place(timeout, now()));
    }
    return lock.call(
        () -> {
          ticking = size > 0;
          return ticking;
        });
  }

  private List<Bucket> detachDueBuckets() {
    List<Bucket> due = new ArrayList<>();
    long nextTick = Math.floorDiv(now(), TICK) + 1;
    for (long tick = Math.max(lastTick, nextTick - RING_SIZE) + 1; tick <= nextTick; tick++) {
      int index = Math.floorMod(tick, RING_SIZE);
      if (!ring[index].isEmpty()) {
        due.add(ring[index]);
        ring[index] = new Bucket();
      }
    }
    lastTick = nextTick;
    return due;
  }

  private void runAll(Bucket bucket) {
    drain(
        bucket,
        timeout -> {
          if (!stopped || timeout.runsOnStop) {
            runSafely(timeout.task);
          }
        });
  }

  private void runSafely(Runnable task) {
    try {
      task.run();
    } catch (Throwable e) {
      lock.afterUnlock(() -> LOG.error("Unexpected exception in a timer task", e));
    }
  }

  /** Empties a bucket with one transition per task. Called without the engine lock. */
  private void drain(Bucket bucket, Consumer<Timeout> action) {
    boolean hasMore = true;
    while (hasMore) {
      hasMore =
          lock.call(
              () -> {
                Timeout timeout = bucket.poll();
                if (timeout != null) {
                  action.accept(timeout);
                }
                return !bucket.isEmpty();
              });
    }
  }

  private static void logSchedulerFailure(Throwable e) {
    LOG.error(
        "The locker's timer rejected a task, so refreshes and timeouts no longer run."
            + " Close the locker before disposing its timer.",
        e);
  }

  /** A scheduled task. */
  public static final class Timeout {

    private long time;
    private final Runnable task;
    private final boolean runsOnStop;
    private @Nullable Bucket bucket;
    private @Nullable Timeout previous;
    private @Nullable Timeout next;

    private Timeout(long time, Runnable task, boolean runsOnStop) {
      this.time = time;
      this.task = task;
      this.runsOnStop = runsOnStop;
    }

    /** Returns whether the task is still pending and due no later than the given time. */
    public boolean isDueBy(long latest) {
      return bucket != null && time <= latest;
    }
  }

  /** A doubly linked FIFO list of tasks. */
  private final class Bucket {

    private @Nullable Timeout head;
    private @Nullable Timeout tail;

    boolean isEmpty() {
      return head == null;
    }

    void add(Timeout timeout) {
      timeout.bucket = this;
      timeout.previous = tail;
      if (tail == null) {
        head = timeout;
      } else {
        tail.next = timeout;
      }
      tail = timeout;
      size++;
    }

    @Nullable Timeout poll() {
      Timeout first = head;
      if (first != null) {
        remove(first);
      }
      return first;
    }

    void remove(Timeout timeout) {
      if (timeout.previous == null) {
        head = timeout.next;
      } else {
        timeout.previous.next = timeout.next;
      }
      if (timeout.next == null) {
        tail = timeout.previous;
      } else {
        timeout.next.previous = timeout.previous;
      }
      timeout.bucket = null;
      timeout.previous = null;
      timeout.next = null;
      size--;
    }
  }
}
