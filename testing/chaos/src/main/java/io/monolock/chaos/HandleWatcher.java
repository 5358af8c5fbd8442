// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.monolock.Lock;
import io.monolock.LockOptions;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Polls all handles of this JVM every millisecond, and measures scheduling delays. */
final class HandleWatcher {

  private static final long POLL_INTERVAL_NANOS = 1_000_000;
  private static final long HEARTBEAT_INTERVAL_NANOS = 5_000_000;

  private final Journal journal;
  private final Set<HandleWatch> watches = ConcurrentHashMap.newKeySet();
  private final List<Heartbeat> heartbeats = new CopyOnWriteArrayList<>();
  private final Heartbeat polls = new Heartbeat(POLL_INTERVAL_NANOS);

  private HandleWatcher(Journal journal) {
    this.journal = journal;
    heartbeats.add(polls);
  }

  /**
   * Starts polling.
   *
   * @param timer the timer of the locker
   */
  static HandleWatcher start(Journal journal, Scheduler timer) {
    HandleWatcher watcher = new HandleWatcher(journal);
    Thread thread = new Thread(watcher::pollForever, "chaos-watcher");
    thread.setDaemon(true);
    thread.start();
    watcher.addHeartbeat(timer.createWorker());
    // the library signals on these threads; workers are assigned to them round-robin
    for (int i = 0; i < Schedulers.DEFAULT_POOL_SIZE; i++) {
      watcher.addHeartbeat(Schedulers.parallel().createWorker());
    }
    return watcher;
  }

  private void addHeartbeat(Scheduler.Worker worker) {
    Heartbeat heartbeat = new Heartbeat(HEARTBEAT_INTERVAL_NANOS);
    heartbeats.add(heartbeat);
    var unused =
        worker.schedulePeriodically(
            heartbeat::beat, 0, HEARTBEAT_INTERVAL_NANOS, TimeUnit.NANOSECONDS);
  }

  /**
   * Starts watching a handle.
   *
   * @param options the options of its lock
   * @param expectsNotification whether its body must be notified of a loss
   */
  HandleWatch watch(String call, Lock lock, LockOptions options, boolean expectsNotification) {
    HandleWatch watch = new HandleWatch(this, call, lock, options, expectsNotification);
    watch.poll();
    watches.add(watch);
    return watch;
  }

  void onWatchEnded(HandleWatch watch, CallEvent.HandleHeld held) {
    watches.remove(watch);
    journal.add(held);
  }

  /** Returns the accumulated scheduling delay of each monitored thread. */
  List<Long> delays() {
    return heartbeats.stream().map(Heartbeat::delay).toList();
  }

  /**
   * Returns by how much scheduling delays may have postponed a loss notification. It passes through
   * two threads, the timer and a callback thread, so this is the sum of the two largest delays.
   */
  long delaySince(List<Long> before) {
    List<Long> now = delays();
    LongStream increases =
        IntStream.range(0, before.size()).mapToLong(i -> now.get(i) - before.get(i)).sorted();
    return increases.skip(Math.max(0, before.size() - 2)).sum();
  }

  private void pollForever() {
    while (true) {
      polls.beat();
      watches.forEach(HandleWatch::poll);
      LockSupport.parkNanos(POLL_INTERVAL_NANOS);
    }
  }

  /** A periodic task that measures its delay. */
  private static final class Heartbeat {

    private final long interval;
    private final AtomicLong totalDelay = new AtomicLong();
    private volatile long lastBeat = System.nanoTime();

    Heartbeat(long interval) {
      this.interval = interval;
    }

    void beat() {
      long now = System.nanoTime();
      totalDelay.addAndGet(delay(now));
      lastBeat = now;
    }

    long delay() {
      return totalDelay.get() + delay(System.nanoTime());
    }

    private long delay(long now) {
      return Math.max(0, now - lastBeat - 2 * interval);
    }
  }
}
