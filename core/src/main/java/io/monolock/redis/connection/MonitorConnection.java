// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.support.ErrorMapping;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import reactor.core.publisher.Mono;

/** A connection for topology queries. It carries no lock calls. */
public final class MonitorConnection {

  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final ReconnectingConnection connection;

  public MonitorConnection(ConnectionFactory factory) {
    this.connection = new ReconnectingConnection(factory);
  }

  public MonitorConnection(
      ConnectionFactory factory, ReconnectingConnection.Initializer initializer) {
    this.connection = new ReconnectingConnection(factory, initializer);
  }

  /**
   * Runs a query, opening the connection if necessary. Fails with a {@code StoreFailure}, whose
   * reason is {@code TIMEOUT} if the server is silent; the next query then uses a new connection.
   */
  public <T> Mono<T> query(Function<PipelinedConnection, CompletableFuture<T>> query) {
    Mono<T> reply =
        Mono.defer(() -> Commands.fromFuture(open().thenCompose(query)))
            .onErrorMap(ErrorMapping::ofCall);
    // The loss of one connection says nothing about the server.
    Mono<T> repeated = reply.onErrorResume(MonitorConnection::isConnectionLoss, e -> reply);
    return Commands.withTimeout(TIMEOUT, repeated, connection::onTimeout);
  }

  private static boolean isConnectionLoss(Throwable error) {
    return error instanceof StoreFailure failure
        && failure.reason() == StoreProblem.Reason.UNKNOWN_OUTCOME;
  }

  private CompletableFuture<PipelinedConnection> open() {
    CompletableFuture<PipelinedConnection> result = new CompletableFuture<>();
    connection.open(
        System.nanoTime(),
        (open, e) -> {
          if (open != null) {
            result.complete(open);
          } else if (e != null) {
            // A bare StoreFailure means that the wait expired, not that the attempt failed.
            result.completeExceptionally(
                e instanceof StoreFailure
                    ? ErrorMapping.timeout(TIMEOUT)
                    : ErrorMapping.ofConnecting(e));
          }
        });
    return result;
  }

  /** Makes the next query use a new connection. */
  public void reconnect() {
    connection.retire();
  }

  public Mono<Void> close() {
    return connection.close();
  }
}
