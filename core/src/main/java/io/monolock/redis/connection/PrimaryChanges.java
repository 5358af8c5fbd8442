// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.SharedTimer;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;

/**
 * Publishes changes of primary and lost connections, one at a time and never on the thread that
 * detected them.
 */
public final class PrimaryChanges {

  private final Sinks.Many<String> sink = Sinks.many().multicast().directBestEffort();

  public void publish(String primary) {
    SharedTimer.execute(
        () -> {
          Sinks.EmitResult unused = sink.tryEmitNext(primary);
        });
  }

  /** A slow subscriber receives only the latest change. */
  public Flux<String> asFlux() {
    return sink.asFlux().onBackpressureLatest();
  }
}
