// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * A shared connection that is opened on first use and replaced after it is lost.
 *
 * <p>By default, Lettuce keeps the commands of a lost connection, reconnects and resends them. An
 * acquisition could then take effect long after its caller has given up. A lost connection is
 * therefore closed immediately, which fails the commands in flight with an unknown outcome and
 * stops Lettuce from reconnecting. It is closed on Lettuce's thread, between channel events, so
 * that no command is missed.
 *
 * <p>While the server is down, all calls wait for the same connection attempt and fail with it.
 * Attempts start at least a pause apart, so that retrying callers do not flood the server.
 *
 * <p>An attempt may take as long as the client's settings allow, however short a call's timeout is.
 * If callers time out meanwhile, another attempt starts in parallel, because the address may now
 * lead to another server. The first connection that is ready is used, and the others are closed.
 */
public final class ReconnectingConnection implements Route {

  private static final Duration PAUSE = Duration.ofMillis(100);

  private final ConnectionFactory factory;
  private final SetUp setUp;
  private final LoginBackoff loginBackoff = new LoginBackoff();

  private volatile @Nullable Awaited<PipelinedConnection> current; // written under this
  private long begunAt = System.nanoTime() - PAUSE.toNanos(); // guarded by this
  private boolean closed; // guarded by this
  private volatile boolean overdue;

  /** Why the last login was rejected, until the next attempt starts. */
  private volatile @Nullable StoreFailure rejection;

  /** Prepares each new connection, and observes its lifecycle. */
  public interface SetUp {

    /** Prepares a connection that has just been opened; if it fails, the connection is closed. */
    CompletionStage<?> prepare(PipelinedConnection connection);

    /** Reports that calls now use the prepared connection. */
    default void usable() {}

    /** Reports that a connection that was in use has been closed. */
    default void lost() {}

    /** See {@link ConnectionEvents#onDead}. */
    default void foundDead(long silentSince) {}
  }

  /** Creates a connection that needs no preparation. */
  public ReconnectingConnection(ConnectionFactory factory) {
    this(factory, CompletableFuture::completedFuture);
  }

  /**
   * @param factory opens connections
   * @param setUp prepares each connection
   */
  public ReconnectingConnection(ConnectionFactory factory, SetUp setUp) {
    this.factory = factory;
    this.setUp = setUp;
  }

  @Override
  public @Nullable PipelinedConnection usable() {
    Awaited<PipelinedConnection> awaited = current;
    PipelinedConnection connection = awaited == null ? null : awaited.settled();
    return connection != null && connection.isOpen() && !connection.replicaAcks.holdBack()
        ? connection
        : null;
  }

  @Override
  public void open(long since, Awaited.Listener<PipelinedConnection> call) {
    awaited()
        .then(
            since,
            (connection, e) -> {
              if (connection == null) {
                call.answered(null, e);
              } else {
                connection.replicaAcks.then(since, call);
              }
            });
  }

  /**
   * Returns the open connection or the attempt in flight, and starts an attempt if there is
   * neither.
   */
  public Awaited<PipelinedConnection> awaited() {
    Awaited<PipelinedConnection> awaited;
    synchronized (this) {
      awaited = closed ? Awaited.failed(ErrorMapping.closed()) : current;
      if (awaited != null && (closed || !isOver(awaited))) {
        return awaited;
      }
      awaited = new Awaited<>();
      current = awaited;
    }
    beginAfterPause(awaited);
    return awaited;
  }

  private static boolean isOver(Awaited<PipelinedConnection> awaited) {
    // Read first, because the attempt may complete between the two reads.
    boolean isDone = awaited.isDone();
    PipelinedConnection connection = awaited.value();
    return isDone && (connection == null || !connection.isOpen());
  }

  /**
   * Handles a call's timeout. Closes the connection, failing its calls in flight, if it has been
   * silent for about that long. Calls that have waited that long for the connection also fail, and
   * are never sent.
   */
  public void overdue(Duration timeout) {
    long latest = latest(timeout);
    Awaited<PipelinedConnection> awaited;
    boolean again;
    synchronized (this) {
      awaited = current;
      if (awaited == null) {
        return;
      }
      again = !awaited.isDone() && begunAt - latest <= 0;
      overdue |= again;
    }
    PipelinedConnection connection = awaited.value();
    if (connection != null) {
      connection.replicaAcks.expire(latest);
      if (connection.isSilent(latest)) {
        connection.endAsDead();
      }
    }
    if (again) {
      beginAfterPause(awaited);
    }
    awaited.expire(latest, Objects.requireNonNullElseGet(rejection, ErrorMapping::notReadyYet));
  }

  /** Retires the connection unless it has been used since that time. */
  void retireIfIdleSince(long time) {
    PipelinedConnection connection = usable();
    if (connection != null && connection.isIdleSince(time)) {
      connection.retire();
    }
  }

  /** Returns how much of the given past period elapsed before the current connection was ready. */
  Duration missing(Duration time) {
    PipelinedConnection connection = usable();
    Duration missing = connection == null ? Duration.ZERO : time.minus(connection.age());
    return missing.isNegative() ? Duration.ZERO : missing;
  }

  /** Whether callers have timed out waiting for a connection, and none has been opened since. */
  public boolean isOverdue() {
    return overdue;
  }

  /** Makes later calls use a new connection. */
  void retire() {
    Awaited<PipelinedConnection> awaited = current;
    PipelinedConnection connection = awaited == null ? null : awaited.value();
    if (connection != null) {
      connection.retire();
    }
  }

  /**
   * Returns the latest start time of a timed-out call. The caller's timer started slightly earlier.
   */
  public static long latest(Duration timeout) {
    return System.nanoTime() - timeout.minus(timeout.dividedBy(8)).toNanos();
  }

  /**
   * Closes the connection, and fails later calls. It does not wait for an attempt in flight, which
   * may never end; that connection is closed as soon as it opens.
   */
  public Mono<Void> close() {
    return Mono.defer(
        () -> {
          Awaited<PipelinedConnection> last;
          synchronized (this) {
            closed = true;
            last = current;
          }
          if (last == null || last.fail(ErrorMapping.closed())) {
            return Mono.empty();
          }
          PipelinedConnection connection = last.value();
          return connection == null
              ? Mono.empty()
              : Mono.fromFuture(connection.ending(), true).onErrorComplete();
        });
  }

  private void beginAfterPause(Awaited<PipelinedConnection> awaited) {
    long pause;
    synchronized (this) {
      long now = System.nanoTime();
      pause = Math.max(0, begunAt + Math.max(PAUSE.toNanos(), loginBackoff.pause(now)) - now);
      begunAt = now + pause;
    }
    if (pause == 0) {
      begin(awaited);
    } else {
      Future<?> unused = SharedTimer.after(Duration.ofNanos(pause), () -> begin(awaited));
    }
  }

  private void begin(Awaited<PipelinedConnection> awaited) {
    long begun;
    synchronized (this) {
      if (closed || awaited != current || awaited.isDone()) {
        return;
      }
      begun = begunAt;
    }
    rejection = null;
    Duration timeout = factory.timeout();
    Future<?> limit =
        SharedTimer.after(timeout, () -> failed(awaited, begun, notOpenAfter(timeout)));
    awaited.whenDone((any, e) -> SharedTimer.cancel(limit));
    CompletionStage<?> unused =
        factory
            .open(new Opening(awaited, begun))
            .thenCompose(connection -> setUp.prepare(connection).thenApply(any -> connection))
            .handle(
                (connection, e) ->
                    e == null ? ready(connection, awaited) : failed(awaited, begun, e));
  }

  /** Ignores the failure if a later attempt has started. */
  private boolean failed(Awaited<PipelinedConnection> awaited, long begun, Throwable e) {
    synchronized (this) {
      if (begun != begunAt && !closed) {
        return false;
      }
    }
    StoreFailure failure = ErrorMapping.ofConnecting(e);
    if (failure.reason() == StoreProblem.Reason.PERMISSION && !awaited.isDone()) {
      rejection = failure;
      loginBackoff.onRejected(System.nanoTime());
    }
    return awaited.fail(e);
  }

  private static RedisException notOpenAfter(Duration timeout) {
    return new RedisException("Connection not open after %,d ms".formatted(timeout.toMillis()));
  }

  private boolean ready(PipelinedConnection connection, Awaited<PipelinedConnection> awaited) {
    if (!connection.isOpen()) {
      // It was lost before a listener was registered, or while it was being prepared.
      return awaited.fail(new RedisException("Connection lost as soon as it was opened"));
    }
    overdue = false;
    connection.ready();
    if (!awaited.complete(connection)) {
      return false;
    }
    new KeepAlive(connection).start();
    setUp.usable();
    connection.whenEnded(setUp::lost);
    return true;
  }

  private final class Opening implements ConnectionFactory.Attempt {
    private final Awaited<PipelinedConnection> awaited;
    private final long begun;

    Opening(Awaited<PipelinedConnection> awaited, long begun) {
      this.awaited = awaited;
      this.begun = begun;
    }

    @Override
    public void own(PipelinedConnection connection) {
      connection.observe(new Observer(connection, awaited));
      awaited.whenDone(
          (used, e) -> {
            if (!connection.equals(used)) {
              connection.end();
            }
          });
    }

    @Override
    public boolean isSuperseded() {
      synchronized (ReconnectingConnection.this) {
        return begun != begunAt || awaited.isDone();
      }
    }
  }

  private final class Observer implements ConnectionEvents {
    private final PipelinedConnection connection;
    private final Awaited<PipelinedConnection> awaited;

    Observer(PipelinedConnection connection, Awaited<PipelinedConnection> awaited) {
      this.awaited = awaited;
      this.connection = connection;
    }

    @Override
    public void onDead(long silentSince) {
      // A connection that was never used may have led to another server.
      if (connection.equals(awaited.value())) {
        setUp.foundDead(silentSince);
      }
    }

    @Override
    public void onLoggedOut() {
      loginBackoff.onRejected(System.nanoTime());
    }

    @Override
    public void onDenied() {
      if (loginBackoff.reconnectsAfterDenial(System.nanoTime())
          && connection.link().hasOutdatedLogin().getAsBoolean()) {
        connection.retire();
      }
    }
  }
}
