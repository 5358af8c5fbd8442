// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/** Waits on the thread of an {@code @Async} method, which blocks anyway. */
final class Futures {

  private Futures() {}

  /** Waits for a future to end in any way. An interrupt cancels it. */
  static void awaitEnd(Future<?> future) throws InterruptedException {
    try {
      future.get();
    } catch (ExecutionException | CancellationException e) {
      // The caller receives this outcome from the future.
    } catch (InterruptedException e) {
      future.cancel(true);
      throw e;
    }
  }
}
