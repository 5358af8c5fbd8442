// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.util.concurrent.CompletionException;
import reactor.core.Exceptions;
import reactor.core.publisher.Mono;

/** Waits on the thread of a blocking transaction, which blocks anyway. */
final class BlockingSteps {

  private BlockingSteps() {}

  /** Waits uninterruptibly for a step that has a time limit of its own, and throws its error. */
  static void await(Mono<Void> step) {
    try {
      step.toFuture().join();
    } catch (CompletionException e) {
      throw Exceptions.propagate(e.getCause() != null ? e.getCause() : e);
    }
  }
}
