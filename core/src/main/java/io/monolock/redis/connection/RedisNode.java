// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.monolock.redis.connection.ReconnectingConnection.SetUp;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.InvalidationListener;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreHealth;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Stream;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * A standalone server or a cluster primary, and the connections to it: the main connection, a
 * tracked one for waiters' attempts, one for grants that wait for replicas, a few for parked
 * attempts, and two for the calls and grants that a cluster redirects with {@code ASK}.
 */
public final class RedisNode implements Topology {

  /** The pause between attempts to open the tracked connection while the server is unreachable. */
  private static final Duration PAUSE = Duration.ofMillis(500);

  private final ConnectionFactory factory;
  private final Predicate<String> hasKey;
  private final InvalidationListener listener;
  private final ClientTracking tracking;
  private final ReconnectingConnection work;
  private final ReconnectingConnection wait;
  private final ReconnectingConnection asking;
  private final ReconnectingConnection grants;
  private final ReconnectingConnection askingGrants;
  private final ParkingConnections parking;

  private final AtomicBoolean isOpeningWait = new AtomicBoolean();

  /** Whether this node has been replaced or closed, and so no longer notifies waiters. */
  private volatile boolean isOver;

  /** Creates a node that has all keys. */
  public RedisNode(ConnectionFactory factory, InvalidationListener listener) {
    this(factory, listener, key -> true);
  }

  public RedisNode(
      ConnectionFactory factory, InvalidationListener listener, Predicate<String> hasKey) {
    this.hasKey = hasKey;
    this.factory = factory;
    this.tracking = new ClientTracking(listener, this::openWaitAgain);
    this.listener = listener;
    this.work = connection(CompletableFuture::completedFuture);
    this.wait = connection(tracking);
    // Also tracked, because nothing else notifies a waiter of a release after the slot has moved.
    // It is only prepared: the tracking state follows the tracked connection.
    this.asking = connection(opened -> tracking.prepare(opened));
    this.grants = connection(ReplicaRequirement::permitted);
    this.askingGrants = connection(ReplicaRequirement::permitted);
    // A proxy may close these because of BLPOP, which says nothing about the other connections.
    this.parking = new ParkingConnections(setUp -> new ReconnectingConnection(factory, setUp));
  }

  private ReconnectingConnection connection(SetUp setUp) {
    return new ReconnectingConnection(
        factory,
        new SetUp() {
          @Override
          public CompletionStage<?> prepare(PipelinedConnection connection) {
            return setUp.prepare(connection);
          }

          @Override
          public void usable() {
            setUp.usable();
          }

          @Override
          public void lost() {
            setUp.lost();
          }

          @Override
          public void foundDead(long silentSince) {
            // A firewall that dropped one idle connection has probably dropped the others,
            // and the retry of the failed call must not run into one of them.
            all().forEach(other -> other.retireIfIdleSince(silentSince));
          }
        });
  }

  @Override
  public Flux<String> primaryChanges() {
    return Flux.never();
  }

  public ReconnectingConnection to(Purpose purpose) {
    return switch (purpose) {
      case ANY -> work;
      case ATTEMPT -> openWait() ? wait : work;
      case GRANT -> grants;
    };
  }

  /**
   * Returns the connection for calls that another primary redirected here during a slot migration.
   */
  public ReconnectingConnection asking(Purpose purpose) {
    return purpose == Purpose.GRANT ? askingGrants : asking;
  }

  public boolean openWait() {
    if (wait.usable() != null) {
      return true;
    }
    openWaitAgain();
    Awaited<?> unused = wait.awaited();
    return false;
  }

  /**
   * Retries while this node's keys have waiters, because a waiter's next poll may be hours away.
   */
  private void openWaitAgain() {
    if (!isOver
        && wait.usable() == null
        && listener.hasWaiter(hasKey)
        && !isOpeningWait.getAndSet(true)) {
      wait.awaited()
          .whenDone(
              (connection, failure) -> {
                isOpeningWait.set(false);
                if (connection == null || !connection.isOpen()) {
                  Future<?> unused = SharedTimer.after(PAUSE, this::openWaitAgain);
                }
              });
    }
  }

  @Override
  public Route route(String key, Purpose purpose) {
    return to(purpose);
  }

  @Override
  public boolean openWait(String key) {
    return openWait();
  }

  @Override
  public ParkingConnections parking(String key) {
    return parking;
  }

  @Override
  public Mono<Void> warmUp(boolean replicated) {
    Mono<PipelinedConnection> first = Commands.opened(work);
    return replicated ? Mono.when(first, Commands.opened(grants)) : first.then();
  }

  @Override
  public Flux<ReconnectingConnection> primaries() {
    return Flux.just(work);
  }

  @Override
  public Mono<StoreHealth> health() {
    return health("standalone");
  }

  /**
   * Pings the server on every open connection, because an idle one may have died unnoticed while
   * another is in use.
   *
   * @param topology the topology name to report
   */
  public Mono<StoreHealth> health(String topology) {
    return Flux.just(work, wait, grants)
        .filter(each -> each == work || each.usable() != null)
        .flatMap(Commands::ping)
        .then(
            Mono.fromSupplier(
                () -> new StoreHealth(topology, Optional.ofNullable(tracking.works()))));
  }

  /**
   * Retires all connections after the address has passed to another server. Does nothing if that
   * has already happened since the given connection was opened.
   */
  public void leave(PipelinedConnection connection) {
    if (connection.isOpen()) {
      connection.retire();
      all().forEach(ReconnectingConnection::retire);
    }
  }

  /** Wakes the waiters after another server has taken over the keys, so that it tracks them. */
  public void replaced() {
    isOver = true;
    listener.onAllInvalidated();
  }

  @Override
  public Duration overdue(Duration timeout) {
    Duration missed = longer(work.missing(timeout), grants.missing(timeout));
    all().forEach(connection -> connection.overdue(timeout));
    return missed;
  }

  public static Duration longer(Duration one, Duration other) {
    return one.compareTo(other) < 0 ? other : one;
  }

  @Override
  public Mono<Void> close() {
    isOver = true;
    return Mono.whenDelayError(all().map(ReconnectingConnection::close).toList());
  }

  private Stream<ReconnectingConnection> all() {
    return Stream.concat(Stream.of(work, wait, asking, grants, askingGrants), parking.all());
  }
}
