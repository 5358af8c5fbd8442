// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import reactor.core.Disposable;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.scheduler.Scheduler;

/**
 * A {@code Flux.interval} whose task is never interrupted. Reactor interrupts a running task that
 * is cancelled from another thread, so a running task ends the interval itself. Thread-safe.
 */
final class Interval implements Disposable {

  private final BooleanSupplier task;
  private final Disposable.Swap subscription = Disposables.swap();

  // Each side sets its flag before it reads the other's, so at least one of them sees both.
  private volatile boolean running;
  private volatile boolean disposed;

  /** Creates an interval for a task that returns whether to continue. */
  Interval(BooleanSupplier task) {
    this.task = task;
  }

  /** Starts the interval. Times are in nanoseconds. */
  void start(long delay, long period, Scheduler scheduler, Consumer<Throwable> onError) {
    subscription.update(
        Flux.interval(Duration.ofNanos(delay), Duration.ofNanos(period), scheduler)
            .takeWhile(count -> tick())
            .subscribe(null, onError));
  }

  private boolean tick() {
    running = true;
    boolean continues = !disposed && task.getAsBoolean();
    running = false;
    return continues && !disposed;
  }

  @Override
  public void dispose() {
    disposed = true;
    if (!running) {
      subscription.dispose();
    }
  }
}
