// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.primary;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.monolock.redis.connection.ConnectionFactory.ConnectAttempt;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.primary.policy.Decision;
import io.monolock.redis.primary.policy.Endpoint;
import io.monolock.redis.primary.policy.Observation;
import io.monolock.redis.primary.policy.PrimaryPolicy;
import io.monolock.redis.support.Address;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Connects the monitors to the tracker, and lets requests for a data connection wait until there is
 * a primary. A session lasts from the first request until the store closes or the client shuts
 * down. Confined to the thread of {@link SharedTimer}.
 */
final class PrimarySession implements PrimaryTracker.Listener {
  /** How often waiting requests are reconsidered, because some rules depend on time. */
  private static final Duration TICK = Duration.ofMillis(100);

  /** Ends a request while the primary keeps changing; its caller retries after a pause. */
  private static final int MAX_CONNECTS = 3;

  private final RedisClient client;
  private final Connector connector;
  private final Consumer<Address> changes;
  private final Runnable onReplica;
  private final PrimaryTracker tracker;
  private final Monitors monitors;
  private final PrimaryConnector primary;
  private final List<PendingConnection> requests = new ArrayList<>();
  private @Nullable CompletableFuture<Void> stopped;
  private boolean isInConflict;
  private boolean isTickScheduled;

  /** What the sessions of a store have in common. */
  record Settings(
      RedisClient client,
      Servers servers,
      Connector connector,
      String keyPrefix,
      Consumer<Address> changes,
      Runnable onReplica,
      ClusterWarning clusterWarning) {}

  /**
   * Starts a session.
   *
   * @param previous the session that ended when the application shut its client down
   */
  PrimarySession(Settings settings, @Nullable PrimarySession previous) {
    Servers servers = settings.servers;
    ServerIdentity identities = new ServerIdentity(settings.keyPrefix);
    this.client = settings.client;
    this.connector = settings.connector;
    this.changes = settings.changes;
    this.onReplica = settings.onReplica;
    this.tracker =
        new PrimaryTracker(
            servers.initialPolicy(), previous != null && previous.tracker.hasAdmitted(), this);
    this.monitors = new Monitors(servers, client, settings.connector, identities, tracker::observe);
    this.primary =
        new PrimaryConnector(
            servers,
            previous == null ? client : null,
            settings.connector,
            monitors,
            identities,
            tracker,
            settings.clusterWarning);
  }

  void open(ConnectAttempt attempt, CompletableFuture<PipelinedConnection> result) {
    requests.add(new PendingConnection(attempt, result));
    onDecision();
  }

  @Override
  public void onDecision() {
    if (!hasResources()) {
      onClientShutdown();
    }
    if (isStopped()) {
      return;
    }
    PrimaryPolicy policy = tracker.policy();
    monitors.watch(policy.monitored());
    boolean wasInConflict = isInConflict;
    isInConflict = policy.decision() instanceof Decision.Conflict;
    if (isInConflict && !wasInConflict) {
      // During an orderly failover, one of the claims is only out of date.
      CompletableFuture<Void> unused = monitors.check();
    }
    List.copyOf(requests).forEach(request -> request.advance(policy));
    requests.removeIf(request -> request.isOver);
    if (!isTickScheduled && !requests.isEmpty()) {
      isTickScheduled = true;
      Future<?> unused = SharedTimer.schedule(TICK, this::tick);
    }
  }

  private void tick() {
    isTickScheduled = false;
    tracker.observe(new Observation.Tick());
  }

  @Override
  public void onPrimaryChanged(Address address) {
    changes.accept(address);
  }

  @Override
  public void onReplica() {
    onReplica.run();
  }

  @Override
  public void onClientShutdown() {
    CompletableFuture<Void> unused = stop(ErrorMapping.clientShutDown(hasResources()));
  }

  /** Shared resources outlive the client, and the next session connects with them. */
  private boolean hasResources() {
    return !client.getResources().eventExecutorGroup().isShuttingDown();
  }

  /** Asks the Sentinels about the chosen primary. */
  CompletableFuture<List<SentinelView>> sentinelViews() {
    return !isStopped() && tracker.policy().decision() instanceof Decision.Use use
        ? monitors.viewsOf(use.endpoint().name())
        : CompletableFuture.completedFuture(List.of());
  }

  boolean isStopped() {
    return stopped != null;
  }

  /** Fails the waiting requests, and closes all connections. */
  CompletableFuture<Void> stop(StoreFailure reason) {
    if (stopped == null) {
      stopped = monitors.stop();
      tracker.close();
      requests.forEach(request -> request.fail(reason));
      requests.clear();
    }
    return stopped;
  }

  /** A request for one data connection. It starts over when the primary changes meanwhile. */
  private final class PendingConnection {
    private final ConnectAttempt attempt;
    private final CompletableFuture<PipelinedConnection> result;
    private final long createdAt = System.nanoTime();

    /** The term in which the latest connect was started. */
    private long term = -1;

    private int connects;
    private @Nullable CompletableFuture<Void> check;
    private boolean isOver;

    PendingConnection(ConnectAttempt attempt, CompletableFuture<PipelinedConnection> result) {
      this.attempt = attempt;
      this.result = result;
    }

    void advance(PrimaryPolicy policy) {
      Decision decision = policy.decision();
      if (isOver || attempt.isSuperseded()) {
        isOver = true; // a connect in progress may still be the first to succeed
        return;
      }
      if (term == policy.term()) {
        return;
      }
      if (decision instanceof Decision.Use use) {
        connect(use.endpoint(), policy.term());
      } else if (decision instanceof Decision.Try only) {
        connect(only.endpoint(), policy.term());
      } else {
        StoreFailure failure = failure(decision);
        if (failure != null) {
          fail(failure);
        }
      }
    }

    /** Only fresh reports fail a request, since the servers may have recovered. */
    private @Nullable StoreFailure failure(Decision decision) {
      if (check == null) {
        check = monitors.search();
        CompletionStage<Void> unused =
            check.thenRunAsync(PrimarySession.this::onDecision, SharedTimer::execute);
        return null;
      }
      if (decision instanceof Decision.Conflict conflict) {
        boolean isLate = System.nanoTime() - createdAt > PrimaryPolicy.GRACE.toNanos();
        return check.isDone() || isLate ? conflict.failure() : null;
      }
      return check.isDone() && decision instanceof Decision.None none ? none.reason() : null;
    }

    private void connect(Endpoint endpoint, long startedIn) {
      if (++connects > MAX_CONNECTS) {
        fail(new RedisException("The primary changed while the connection was being opened"));
        return;
      }
      term = startedIn;
      check = null;
      CompletionStage<?> unused =
          primary
              .connect(endpoint, attempt)
              .whenComplete(
                  (connection, e) -> {
                    if (connection != null) {
                      succeed(connection);
                    } else if (e != null) {
                      connectFailed(e, startedIn);
                    }
                  });
    }

    private void succeed(PipelinedConnection connection) {
      isOver = true;
      // Callers continue on the event loop, so that they cannot delay the timer.
      connection.runOnEventLoop(
          () -> {
            if (!result.complete(connection)) {
              connection.close();
            }
          });
    }

    private void connectFailed(Throwable error, long startedIn) {
      if (isOver || isStopped()) {
        return;
      }
      if (tracker.policy().term() == startedIn) {
        fail(error);
        tracker.observe(new Observation.ConnectFailed());
        CompletableFuture<Void> unused = monitors.check();
      }
    }

    /** Callers continue on another thread, so that they cannot delay the timer. */
    void fail(Throwable error) {
      isOver = true;
      CompletableFuture<?> unused =
          connector.runOnNewThread(
              () -> CompletableFuture.completedFuture(result.completeExceptionally(error)));
    }
  }
}
