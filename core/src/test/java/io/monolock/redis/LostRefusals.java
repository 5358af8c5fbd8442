// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import java.time.Duration;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/**
 * Recognizes a refused login or certificate whose cause Lettuce has lost.
 *
 * <p>Lettuce closes the channel after a failed handshake. On a busy machine, it may notice the
 * closed channel first, and report that instead of the server's reply.
 */
final class LostRefusals {

  private LostRefusals() {}

  static boolean isLost(String message) {
    return message.contains("Connection closed prematurely")
        || message.contains("RedisHandshakeHandler not registered");
  }

  /**
   * Repeats the call after a lost refusal, and after no other failure. Without the delay, a call to
   * a cluster would join the topology refresh that has just failed.
   */
  static <T> Mono<T> retryIfLost(Mono<T> call) {
    return call.retryWhen(
        Retry.fixedDelay(Long.MAX_VALUE, Duration.ofMillis(10))
            .filter(error -> isLost(error.toString())));
  }
}
