// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import static io.monolock.migration.comparison.Timing.TIMEOUT;
import static io.monolock.migration.comparison.Timing.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.AbstractQueuedSynchronizer;
import java.util.concurrent.locks.LockSupport;

/** A pooled application thread that reports each call as {@code <thread> <call>: <result>}. */
final class Worker {

  @FunctionalInterface
  interface Action {
    void run() throws Exception;
  }

  private final String name;
  private final ExecutorService executor;
  private volatile Thread thread;
  private boolean interruptNextCall;

  Worker(String name) {
    this.name = name;
    this.executor = Executors.newSingleThreadExecutor(new DefaultThreadFactory(name, true));
  }

  /** Makes the next call start with the interrupt flag set. */
  void setInterruptFlag() {
    interruptNextCall = true;
  }

  Call run(String label, Action action) {
    return call(
        label,
        () -> {
          action.run();
          return "ok";
        });
  }

  Call call(String label, Callable<?> body) {
    boolean interrupted = interruptNextCall;
    interruptNextCall = false;
    thread = null;
    return new Call(
        executor.submit(
            () -> {
              thread = Thread.currentThread();
              if (interrupted) {
                Thread.currentThread().interrupt();
              }
              String result = resultOf(body);
              return name
                  + " "
                  + label
                  + ": "
                  + result
                  + (Thread.interrupted() ? ", flag set" : "");
            }));
  }

  private static String resultOf(Callable<?> body) {
    try {
      return String.valueOf(body.call());
    } catch (Exception e) {
      return e.getClass().getSimpleName();
    }
  }

  void stop() {
    executor.shutdownNow();
  }

  /** The worker's current call. */
  final class Call {

    private final Future<String> report;

    private Call(Future<String> report) {
      this.report = report;
    }

    String result() throws Exception {
      return report.get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Checks a step that only prepares the scenario. */
    void expect(String result) throws Exception {
      assertThat(result()).endsWith(": " + result);
    }

    Call awaitBlocked() {
      Set<Thread.State> parked = Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING);
      await(name + " to block", () -> thread != null && parked.contains(thread.getState()));
      return this;
    }

    /** Waits until the call is parked on a lock or semaphore rather than on a future. */
    void awaitQueued() {
      await(
          name + " to be queued",
          () ->
              thread != null
                  && LockSupport.getBlocker(thread) instanceof AbstractQueuedSynchronizer);
    }

    Call interrupt() {
      awaitBlocked();
      thread.interrupt();
      return this;
    }

    /** Reports the result if there is one, without waiting. */
    String status() throws Exception {
      return report.isDone() ? result() : name + " waits";
    }
  }
}
