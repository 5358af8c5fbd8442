// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.ConnectionFactory;
import io.monolock.redis.connection.Handshake;
import io.monolock.redis.connection.MonitorConnection;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.ServerIdentity.Identity;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.Observation.Unreachable;
import io.monolock.redis.support.ErrorMapping;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Reports the role and the identity of the server at one endpoint. */
final class ServerMonitor implements Monitor {
  /** The answers that remain valid for as long as a connection lasts. */
  private static final class Session {
    private final PipelinedConnection connection;
    private volatile @Nullable Identity identity;
    private volatile boolean isRoleRefused;

    Session(PipelinedConnection connection) {
      this.connection = connection;
    }
  }

  private final Endpoint endpoint;
  private final ServerIdentity identities;
  private final MonitorConnection connection;
  private volatile @Nullable Session session;
  private volatile boolean isReplica;

  ServerMonitor(Endpoint endpoint, ConnectionFactory factory, ServerIdentity identities) {
    this.endpoint = endpoint;
    this.identities = identities;
    this.connection = new MonitorConnection(factory);
  }

  @Override
  public Mono<Observation> observe() {
    // The identification has its own time limit, which may be spent on another server.
    return connection
        .query(this::inspect)
        .flatMap(report -> report)
        .onErrorResume(e -> Mono.just(new Unreachable(endpoint, ErrorMapping.ofCall(e))));
  }

  private CompletableFuture<Mono<Observation>> inspect(PipelinedConnection open) {
    Session last = session;
    Session current = last != null && last.connection.equals(open) ? last : new Session(open);
    session = current;
    return ServerRole.of(open, current.isRoleRefused, identities.unusedKey())
        .thenCompose(
            role -> {
              current.isRoleRefused = role.isRoleRefused();
              isReplica = role.isReplica();
              Identity known = current.identity;
              if (role.isReplica()) {
                identities.forget(open);
                current.identity = null;
                return report(
                    new Replica(endpoint, known == null ? null : known.server(), role.upstream()));
              }
              return known != null && known.isFinal()
                  ? report(new Primary(endpoint, known.server()))
                  : Handshake.run(open).thenApply(runId -> identify(current, runId));
            });
  }

  private Mono<Observation> identify(Session current, Optional<String> runId) {
    return Commands.fromFuture(identities.of(current.connection, endpoint, runId))
        .map(
            identity -> {
              current.identity = identity;
              return new Primary(endpoint, identity.server());
            });
  }

  private static CompletableFuture<Mono<Observation>> report(Observation observation) {
    return CompletableFuture.completedFuture(Mono.just(observation));
  }

  @Override
  public void reconnectIfReplica() {
    if (isReplica) {
      isReplica = false;
      connection.reconnect();
    }
  }

  @Override
  public Mono<Void> close() {
    return connection.close();
  }
}
