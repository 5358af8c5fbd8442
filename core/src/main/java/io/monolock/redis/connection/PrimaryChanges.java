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
  private final Sinks.Many<String> closes = Sinks.many().multicast().directBestEffort();

  public void publish(String primary) {
    SharedTimer.execute(
        () -> {
          Sinks.EmitResult unused = sink.tryEmitNext(primary);
        });
  }

  /** Emits on the calling thread, for which the shutdown waits. The process may end right after. */
  void publishClientShutdown() {
    Sinks.EmitResult unused = shutdowns.tryEmitNext(LockStore.CLIENT_SHUT_DOWN);
  }

  /** Emits on the calling thread, and only to the subscribers that ask for it. */
  public void publishStoreClose() {
    Sinks.EmitResult unused = closes.tryEmitNext(LockStore.CLIENT_SHUT_DOWN);
  }

  /** A slow subscriber receives only the latest change. */
  public Flux<String> asFlux() {
    Flux<String> requestedCloses =
        Flux.deferContextual(
            context -> context.hasKey(LockStore.CLIENT_SHUT_DOWN) ? closes.asFlux() : Flux.empty());
    return Flux.merge(sink.asFlux(), shutdowns.asFlux(), requestedCloses).onBackpressureLatest();
  }
}
