// SPDX-License-Identifier: Apache-2.0
package io.monolock.chaos;

import io.lettuce.core.RedisException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** Runs long server faults on a separate thread, one at a time. */
final class ServerOperation {

  private volatile Thread worker = new Thread();

  /** Returns whether an operation is running. */
  boolean isRunning() {
    return worker.isAlive();
  }

  /**
   * Starts an operation. No other operation may be running. The operation is abandoned if another
   * fault makes it fail.
   */
  void begin(FaultInjector injector, Runnable steps) {
    Thread worker =
        new Thread(
            () -> {
              try {
                steps.run();
              } catch (RedisException | IllegalStateException e) {
                injector.log("operation abandoned: " + e.getMessage());
              }
            },
            "chaos-operation");
    worker.setDaemon(true);
    this.worker = worker;
    worker.start();
  }

  /** Waits until no operation is running. */
  void await() {
    try {
      worker.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Sleeps within an operation. */
  static void sleep(Duration time) {
    long end = System.nanoTime() + time.toNanos();
    while (System.nanoTime() - end < 0) {
      LockSupport.parkNanos(end - System.nanoTime());
    }
  }
}
