// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import reactor.core.Exceptions;
import reactor.core.publisher.Mono;

/** Waits on threads that block anyway: those of blocking transactions and of {@code @Async}. */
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

  /** Waits for a step that has a time limit of its own, and throws its error. */
  static void awaitUninterruptibly(Mono<Void> step) {
    try {
      step.toFuture().join();
    } catch (CompletionException e) {
      throw Exceptions.propagate(e.getCause() != null ? e.getCause() : e);
    }
  }
}
