// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.SharedTimer;
import io.monolock.store.LockStore;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Sinks;

/**
 * Publishes changes of primary and lost connections, one at a time and never on the thread that
 * detected them. It also publishes the shutdown of the store or its client.
 */
public final class PrimaryChanges {

  private final Sinks.Many<String> sink = Sinks.many().multicast().directBestEffort();
  private final Sinks.Many<String> shutdowns = Sinks.many().multicast().directBestEffort();

  public void publish(String primary) {
    SharedTimer.execute(
        () -> {
          Sinks.EmitResult unused = sink.tryEmitNext(primary);
        });
  }

  /** Emits on the calling thread, for which the shutdown waits. The process may end right after. */
  public void publishShutdown() {
    Sinks.EmitResult unused = shutdowns.tryEmitNext(LockStore.CLIENT_SHUT_DOWN);
  }

  /** A slow subscriber receives only the latest change. */
  public Flux<String> asFlux() {
    return sink.asFlux().mergeWith(shutdowns.asFlux()).onBackpressureLatest();
  }
}
