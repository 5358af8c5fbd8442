// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreEvent;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;

/**
 * Publishes changes of primary and lost connections, one at a time and never on the thread that
 * detected them. It also publishes the shutdown of the store or its client.
 */
public final class StoreEvents {

  private final Sinks.Many<StoreEvent> sink = Sinks.many().multicast().directBestEffort();
  private final Sinks.Many<StoreEvent> shutdowns = Sinks.many().multicast().directBestEffort();

  public void publish(String primary) {
    SharedTimer.execute(
        () -> {
          Sinks.EmitResult unused = sink.tryEmitNext(new StoreEvent.PrimaryChanged(primary));
        });
  }

  /** Emits on the calling thread, for which the shutdown waits. The process may end right after. */
  public void publishShutdown() {
    Sinks.EmitResult unused = shutdowns.tryEmitNext(new StoreEvent.ShutDown());
  }

  /** A slow subscriber receives only the latest change. */
  public Flux<StoreEvent> asFlux() {
    return Flux.merge(sink.asFlux(), shutdowns.asFlux()).onBackpressureLatest();
  }
}
