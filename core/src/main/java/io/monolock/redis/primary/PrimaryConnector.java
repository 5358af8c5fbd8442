// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.monolock.redis.connection.ConnectionFactory.ConnectAttempt;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.Handshake;
import io.monolock.redis.connection.MaintenanceNotices;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.policy.Decision;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.Observation.Primary;
import io.monolock.redis.primary.policy.Observation.Replica;
import io.monolock.redis.primary.policy.Observation.Report;
import io.monolock.redis.primary.policy.PrimaryPolicy;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Opens a data connection to the chosen server, and reports where it has led.
 *
 * <p>The application's client connects by name, so that its tracing and listeners apply. If the
 * name does not lead to the chosen server, or an earlier connect hangs, the monitors' client
 * connects to that server's address. That client also takes over for as long as the endpoint is
 * announced to be moving; see {@link MaintenanceNotices}.
 *
 * <p>Confined to the thread of {@link SharedTimer}.
 */
final class PrimaryConnector {
  private final Servers servers;
  private final @Nullable RedisClient client;
  private final Connector connector;
  private final Monitors monitors;
  private final ServerIdentity identities;
  private final PrimaryTracker tracker;
  private final ClusterWarning clusterWarning;

  /** The connects by name that have not ended. */
  private final List<ConnectAttempt> pending = new ArrayList<>();

  /** The end of the latest announced maintenance. Written on event loops. */
  private volatile long movingUntil = System.nanoTime();

  /**
   * Creates a connector.
   *
   * @param client null if the application has shut its client down, whose connects may then hang
   */
  PrimaryConnector(
      Servers servers,
      @Nullable RedisClient client,
      Connector connector,
      Monitors monitors,
      ServerIdentity identities,
      PrimaryTracker tracker,
      ClusterWarning clusterWarning) {
    this.servers = servers;
    this.client = client;
    this.connector = connector;
    this.monitors = monitors;
    this.identities = identities;
    this.tracker = tracker;
    this.clusterWarning = clusterWarning;
  }

  /** Completes with an admitted connection, on the thread of the timer. */
  CompletionStage<PipelinedConnection> connect(Endpoint target, ConnectAttempt attempt) {
    long term = tracker.policy().term();
    if (target.resolved() != null && pending.stream().anyMatch(ConnectAttempt::isSuperseded)) {
      return connectToAddress(target, term, attempt);
    }
    pending.add(attempt);
    boolean wasMoving = isMoving();
    return open(target, attempt)
        .thenCompose(connection -> admit(connection, reached(target, connection), term))
        .whenComplete((connection, e) -> SharedTimer.execute(() -> pending.remove(attempt)))
        .exceptionallyComposeAsync(
            e ->
                isMoving() && !wasMoving && !attempt.isSuperseded()
                    ? connect(target, attempt)
                    : afterFailure(e, term, attempt),
            SharedTimer::execute);
  }

  /** Unlike the other methods, this one may be called on any thread. */
  private CompletionStage<PipelinedConnection> open(Endpoint target, ConnectAttempt attempt) {
    if (client == null) {
      return monitors.connect(target, attempt);
    }
    if (isMoving()) {
      return monitors.connect(target, attempt).thenApply(this::retireAfterMaintenance);
    }
    return connector
        .connect(client, servers.uriOf(target), attempt)
        .thenApply(this::watchForMaintenance);
  }

  private boolean isMoving() {
    return movingUntil - System.nanoTime() > 0;
  }

  private PipelinedConnection watchForMaintenance(PipelinedConnection connection) {
    CompletionStage<?> unused =
        connection
            .link()
            .moving()
            .thenAccept(time -> movingUntil = System.nanoTime() + time.toNanos());
    return connection;
  }

  private PipelinedConnection retireAfterMaintenance(PipelinedConnection connection) {
    Future<?> unused =
        SharedTimer.schedule(
            Duration.ofNanos(movingUntil - System.nanoTime()), connection::retireAsLost);
    return connection;
  }

  private Endpoint reached(Endpoint target, PipelinedConnection connection) {
    return servers.isLookedUp(target)
        ? DnsMonitor.endpoint(Endpoint.of(target.name()), connection.link().remote())
        : target;
  }

  private CompletionStage<PipelinedConnection> afterFailure(
      Throwable failureByName, long term, ConnectAttempt attempt) {
    PrimaryPolicy policy = tracker.policy();
    if (policy.term() == term
        && policy.decision() instanceof Decision.Use use
        && use.endpoint().resolved() != null
        && !attempt.isSuperseded()) {
      return connectToAddress(use.endpoint(), term, attempt);
    }
    return CompletableFuture.failedFuture(failureByName);
  }

  private CompletionStage<PipelinedConnection> connectToAddress(
      Endpoint endpoint, long term, ConnectAttempt attempt) {
    return monitors
        .connect(endpoint, attempt)
        .thenCompose(connection -> admit(connection, endpoint, term))
        .exceptionallyComposeAsync(CompletableFuture::failedFuture, SharedTimer::execute);
  }

  private CompletionStage<PipelinedConnection> admit(
      PipelinedConnection connection, Endpoint endpoint, long term) {
    return Handshake.run(connection, () -> clusterWarning.check(attempt -> open(endpoint, attempt)))
        .thenComposeAsync(runId -> inspect(connection, endpoint, runId), SharedTimer::execute)
        .handleAsync(
            (report, e) -> {
              if (report instanceof Primary primary && admits(connection, primary, term)) {
                return connection;
              }
              connection.close();
              if (report instanceof Replica || (e != null && ErrorReply.isFromReplica(e))) {
                throw ledToReplica(
                    report == null ? new Replica(endpoint, null, null) : report, e, term);
              }
              throw e != null
                  ? new CompletionException(e instanceof CompletionException ? e.getCause() : e)
                  : new RedisException(endpoint + " does not lead to the current primary");
            },
            SharedTimer::execute);
  }

  /** A server needs to be asked for its role only if it could displace the chosen one. */
  private CompletionStage<Report> inspect(
      PipelinedConnection connection, Endpoint endpoint, Optional<String> runId) {
    boolean isExpected =
        tracker.policy().decision() instanceof Decision.Try
            || runId.filter(tracker::isChosen).isPresent();
    CompletableFuture<ServerRole> role =
        isExpected
            ? CompletableFuture.completedFuture(ServerRole.UNKNOWN)
            : ServerRole.of(connection, false, identities.unusedKey());
    return role.thenCompose(
        known ->
            known.isReplica()
                ? CompletableFuture.<Report>completedFuture(
                    new Replica(endpoint, null, known.upstream()))
                : identities
                    .of(connection, endpoint, runId)
                    .thenApply(identity -> new Primary(endpoint, identity.server())));
  }

  private boolean admits(PipelinedConnection connection, Primary primary, long term) {
    if (!connection.isOpen()) {
      return false;
    }
    if (!tracker.isChosen(primary.server())) {
      if (tracker.policy().term() != term) {
        return false; // it may have used an outdated address, so it must not move the store back
      }
      // The monitor's older connection may still lead to the previous server at this endpoint.
      monitors.drop(primary.endpoint());
    }
    return tracker.admit(connection, primary);
  }

  private StoreFailure ledToReplica(Report report, @Nullable Throwable error, long term) {
    if (tracker.policy().term() == term) {
      monitors.drop(report.endpoint());
      tracker.ledToReplica(report);
    }
    return error != null
        ? ErrorMapping.ofCall(error)
        : new StoreFailure(
            Reason.SERVER_STATE,
            true,
            report.endpoint() + " is a READONLY replica; a failover may be in progress",
            null);
  }
}
