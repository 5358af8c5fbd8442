// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.monolock.internal.Threads;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.Disposable;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Runs application code (subscribers, bodies, observers and retry specs) on the {@code publishOn}
 * scheduler, which keeps it off the store's event loop and the timer. Thread-safe, and never called
 * under the engine lock.
 *
 * <p>On the default scheduler, callbacks share tasks through the {@link BatchingDispatcher}. With a
 * custom scheduler or with scheduler hooks, the {@link SchedulerDispatcher} gives each callback its
 * own task, so that it never runs inside the hook of another callback. An exception from one
 * callback is logged and does not affect the others.
 */
public final class CallbackExecutor implements Executor {

  private static final Logger LOG = LoggerFactory.getLogger(CallbackExecutor.class);
  private static final Runnable HOOK_PROBE = new NoOp();

  /** Lets the dispatchers' last checks run before the timer goes away. */
  private static final long LAST_CHECK_MILLIS = 200;

  /** Prevents recursion on a scheduler that runs tasks on the calling thread. */
  private static final Trampoline TRAMPOLINE = new Trampoline();

  /** Takes over from an unusable scheduler, so that every publisher still terminates. */
  private final Executor fallback = newFallback();

  private final Scheduler timer;
  private final boolean usesDefaultScheduler;
  private final BatchingDispatcher batched;
  private final SchedulerDispatcher individual;

  /**
   * Creates the executor of one locker.
   *
   * @param publishOn the scheduler for callbacks, or null for {@code Schedulers.parallel()}
   */
  public CallbackExecutor(Scheduler timer, @Nullable Scheduler publishOn) {
    this.timer = timer;
    this.usesDefaultScheduler = publishOn == null;
    this.batched = new BatchingDispatcher(timer, fallback);
    this.individual = new SchedulerDispatcher(timer, publishOn, fallback);
  }

  private static Executor newFallback() {
    Threads threads = Threads.ofCaller();
    return new ThreadPoolExecutor(
        0,
        1,
        1,
        SECONDS,
        new LinkedBlockingQueue<>(),
        task -> threads.newThread("monolock-signals", task));
  }

  @Override
  public void execute(Runnable callback) {
    if (usesDefaultScheduler && !hasSchedulerHooks()) {
      batched.execute(callback);
    } else {
      individual.execute(() -> TRAMPOLINE.execute(callback));
    }
  }

  /**
   * Returns the executor for a subscriber that is subscribing on the current thread. Its callbacks
   * see the thread-locals that scheduler hooks capture now, not those of whichever caller triggers
   * the callback.
   */
  public Executor forSubscriber() {
    if (!hasSchedulerHooks()) {
      return this;
    }
    Queue<Runnable> callbacks = new ConcurrentLinkedQueue<>();
    Runnable runNext;
    try {
      runNext = Schedulers.onSchedule(() -> callbacks.remove().run());
    } catch (Throwable e) {
      return this; // The dispatcher logs the failing hook.
    }
    return callback -> {
      callbacks.add(callback);
      execute(runNext);
    };
  }

  /** Adapts a subscriber's executor for Reactor's operators. Delays run on the locker's timer. */
  public Scheduler asScheduler(Executor executor) {
    return new CallbackScheduler(executor, timer);
  }

  public Scheduler schedulerForSubscriber() {
    return asScheduler(forSubscriber());
  }

  /** Stops relying on the timer, and runs its disposal, which may block, on another thread. */
  public void stop(Disposable timerDisposal) {
    individual.stop();
    // Not on a shared scheduler, which a test may have replaced with a clock that stands still.
    timer.schedule(() -> fallback.execute(timerDisposal::dispose), LAST_CHECK_MILLIS, MILLISECONDS);
  }

  static boolean hasSchedulerHooks() {
    try {
      return Schedulers.onSchedule(HOOK_PROBE) != HOOK_PROBE;
    } catch (Throwable e) {
      return true; // The dispatcher logs the failing hook.
    }
  }

  /** Runs a callback and logs anything it throws, including fatal errors. */
  static void runSafely(Runnable callback) {
    try {
      callback.run();
    } catch (Throwable e) {
      LOG.error("A subscriber threw an exception instead of signalling it", e);
    }
  }

  private static final class NoOp implements Runnable {
    @Override
    public void run() {}
  }
}
