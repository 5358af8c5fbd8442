// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation;

import java.time.Duration;
import reactor.core.publisher.Flux;

/** How a subscriber ends its subscription. */
enum Ending {
  /** Waits for the terminal signal. */
  WAITS,

  /** Cancels in {@code onSubscribe}. */
  CANCELS_AT_ONCE,

  /** Cancels after a delay. */
  CANCELS_LATER,

  /** Cancels in {@code onNext}. */
  CANCELS_ON_NEXT,

  /** Is cancelled by the {@code timeout} operator. */
  TIMES_OUT,

  /** Is cancelled by the {@code timeout} operator, and resubscribes. */
  TIMES_OUT_AND_RETRIES;

  <T> Flux<T> decorate(Flux<T> source, OperationContext context, long timeoutNanos) {
    return switch (this) {
      case TIMES_OUT -> source.timeout(Duration.ofNanos(timeoutNanos), context.publishOn());
      case TIMES_OUT_AND_RETRIES ->
          source.timeout(Duration.ofNanos(timeoutNanos), context.publishOn()).retry(2);
      default -> source;
    };
  }
}
