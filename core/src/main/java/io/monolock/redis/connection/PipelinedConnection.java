// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisReactiveCommandsImpl;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.ErrorReply;
import io.monolock.redis.support.SharedTimer;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscriber;

/**
 * A Lettuce connection that concurrent calls share. It counts the calls in flight, and is closed
 * once, when it is lost or no longer needed.
 *
 * <h2>Flushing</h2>
 *
 * <p>Commands stay in Lettuce's buffer until it is flushed. Reading and writing packets is half of
 * a call's cost on a busy server, so concurrent calls are sent together. Only a task on the
 * connection's event loop flushes; otherwise calls could be written out of order. At most one such
 * task is pending. It clears its flag before it flushes, so a call that finds the flag set is
 * included in that flush.
 *
 * <p>With tracing, each call is flushed separately: Lettuce may have to wait for the trace before
 * it writes the command, and does not flush it afterwards.
 */
public final class PipelinedConnection implements RedisConnectionStateListener {

  /**
   * Describes how a connection was opened.
   *
   * @param remote the server's address, if known
   * @param loop the event loop; in rare cases another thread, but always the same one
   * @param hasOutdatedLogin whether the credentials may have changed since
   * @param moving see {@link MaintenanceNotices#watch}
   */
  public record Link(
      @Nullable SocketAddress remote,
      Executor loop,
      BooleanSupplier hasOutdatedLogin,
      CompletionStage<Duration> moving) {}

  private static final Duration MAX_DRAIN_TIME = Duration.ofSeconds(10);

  public final StatefulRedisConnection<String, String> lettuce;
  final RedisReactiveCommands<String, String> commands;
  final HeldCalls heldCalls;

  private final Link link;
  private final RedisAsyncCommands<String, String> untraced;
  private final List<ConnectionEvents> observers = new CopyOnWriteArrayList<>();
  private final boolean coalesces;
  private final AtomicBoolean closing = new AtomicBoolean();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final AtomicInteger inFlight = new AtomicInteger();
  private final AtomicBoolean flushing = new AtomicBoolean();
  private final Runnable flushAll = this::flushAll;

  /** When the last reply arrived or, if later, when the idle connection was last given a call. */
  private volatile long aliveAt = System.nanoTime();

  private volatile long readyAt = aliveAt;
  private volatile boolean isClosedByStore;

  /** Null unless the connection carries lock calls. */
  private volatile @Nullable Confirmations confirmations;

  public PipelinedConnection(StatefulRedisConnection<String, String> lettuce, Link link) {
    this.link = link;
    this.lettuce = lettuce;
    this.commands = new RedisReactiveCommandsImpl<>(lettuce, ExactUtf8Codec.INSTANCE);
    this.heldCalls = new HeldCalls(this);
    boolean hasTracing = lettuce.getResources().tracing().isEnabled();
    this.coalesces = !hasTracing;
    this.untraced =
        hasTracing && lettuce instanceof RedisChannelHandler<?, ?> handler
            ? new UntracedCommands(lettuce, handler.getChannelWriter())
            : lettuce.async();
    lettuce.addListener(this);
    if (lettuce instanceof RedisChannelHandler<?, ?> handler) {
      handler.registerCloseables(new ArrayList<>(), this::onClosed);
    }
    CompletionStage<Void> unused = link.moving.thenRun(this::retireAsLost);
  }

  public Link link() {
    return link;
  }

  public void observe(ConnectionEvents observer) {
    observers.add(observer);
  }

  void confirmGrantsWith(Confirmations confirmations) {
    this.confirmations = confirmations;
  }

  @Nullable Confirmations confirmations() {
    return confirmations;
  }

  /** Makes the connection ready for calls. Until then, Lettuce sends each command at once. */
  public void markReady() {
    readyAt = System.nanoTime();
    // The engine enforces timeouts, so Lettuce needs no timer per command.
    lettuce.setTimeout(Duration.ZERO);
    lettuce.setAutoFlushCommands(!coalesces);
    if (coalesces && renewsCredentials()) {
      flushPeriodically();
    }
  }

  long readyAt() {
    return readyAt;
  }

  /** Returns the time since the connection became ready. */
  Duration age() {
    return Duration.ofNanos(System.nanoTime() - readyAt);
  }

  private boolean renewsCredentials() {
    return lettuce.getOptions().getReauthenticateBehaviour()
        == ClientOptions.ReauthenticateBehavior.ON_NEW_CREDENTIALS;
  }

  /**
   * Lettuce does not flush the command that renews credentials, and an idle connection needs it
   * too.
   */
  private void flushPeriodically() {
    if (isOpen()) {
      flush();
      Future<?> unused = SharedTimer.schedule(Duration.ofSeconds(1), this::flushPeriodically);
    }
  }

  /**
   * Sends a reactive command, which may be flushed together with others.
   *
   * @param command a command of {@link #commands}, written when its reply is requested
   * @param subscriber requests the reply immediately, and calls {@link #onCallCompleted} when it
   *     arrives
   * @param isAttempt whether the command may grant a lock, whose check then shares its write
   */
  public <A> void sendReactive(
      Publisher<A> command, Subscriber<? super A> subscriber, boolean isAttempt) {
    onCallStarted();
    command.subscribe(subscriber);
    Confirmations checks = confirmations;
    if (isAttempt && checks != null) {
      checks.onAttemptSent();
    }
    if (coalesces) {
      flush();
    }
  }

  /** Sends a command other than a lock script, without a span. */
  public <A> CompletableFuture<A> send(
      Function<RedisAsyncCommands<String, String>, RedisFuture<A>> command) {
    onCallStarted();
    CompletableFuture<A> reply = command.apply(untraced).toCompletableFuture();
    if (coalesces) {
      flush();
    }
    if (!lettuce.isOpen()) {
      // Lettuce may have accepted the command just after it failed all others.
      reply.completeExceptionally(new RedisException("Connection closed"));
    }
    return reply.whenComplete(
        (any, e) -> {
          onCallFailed(e);
          onCallCompleted();
        });
  }

  private void onCallStarted() {
    if (inFlight.getAndIncrement() == 0) {
      aliveAt = System.nanoTime();
    }
  }

  /**
   * Retires the connection if a failure shows that it is unusable, before the caller can retry on
   * it. Lettuce fails a command with a reset before it reports the disconnect, and its own command
   * timeout, if configured, hides a silent connection from the engine.
   */
  void onCallFailed(@Nullable Throwable e) {
    if (e == null) {
      return;
    }
    if (e instanceof RedisCommandTimeoutException
        || e instanceof IOException
        || e.getCause() instanceof IOException) {
      reportDead();
      retire();
    } else if (LoginBackoff.isLoggedOut(e)) {
      observers.forEach(ConnectionEvents::onLoggedOut);
      retire();
    } else if (ErrorReply.isFromReplica(e)) {
      retireAsReplica();
    } else if (ErrorMapping.isLinkageError(e)) {
      retire();
    }
  }

  /** Retires a connection to a demoted primary, which does not always close it. */
  public void retireAsReplica() {
    observers.forEach(ConnectionEvents::onReadOnly);
    retire();
  }

  /** Reports the failure of a command that the ACL user is expected to be allowed to run. */
  public void onRequiredCommandFailed(@Nullable Throwable e) {
    if (e != null && isOpen() && ErrorReply.isDenial(e)) {
      observers.forEach(ConnectionEvents::onDenied);
    }
  }

  /** Whether a failed command had no effect, and would now be sent with a new login. */
  boolean mayResendAfter(Throwable e) {
    return !isOpen() && LoginBackoff.wasNotExecuted(e);
  }

  /** Closes a connection that does not reply. Its calls in flight fail. */
  void closeAsDead() {
    reportDead();
    close();
  }

  private void reportDead() {
    if (!ended.isDone()) {
      if (!isIdle()) {
        observers.forEach(observer -> observer.onDead(aliveAt));
      }
      observers.forEach(ConnectionEvents::onLost);
    }
  }

  /**
   * Retires a connection whose endpoint is moving or has moved. It also flushes, because after a
   * notice Lettuce closes the connection once the commands that it has written are answered.
   */
  public void retireAsLost() {
    if (!ended.isDone()) {
      observers.forEach(ConnectionEvents::onLost);
      retire();
      lettuce.flushCommands();
    }
  }

  /** Whether nothing has been sent or received since that time. */
  boolean isIdleSince(long time) {
    return isIdle() && aliveAt - time <= 0;
  }

  /** Whether the client has closed the connection, as on a failover. Later replies are invalid. */
  public boolean isClosed() {
    return lettuce instanceof RedisChannelHandler<?, ?> handler && handler.isClosed();
  }

  /** Whether the shutdown of the client has closed the connection. */
  boolean isClosedExternally() {
    return isClosed() && !isClosedByStore;
  }

  /** Records that a call has received its reply or has failed. */
  public void onCallCompleted() {
    boolean isIdle = inFlight.decrementAndGet() == 0;
    aliveAt = System.nanoTime();
    if (isIdle && ended.isDone()) {
      close();
    }
  }

  /** Tolerates silence for the given time, during which the last command blocks the connection. */
  void expectSilence(Duration duration) {
    aliveAt = System.nanoTime() + duration.toNanos();
  }

  void flush() {
    if (!flushing.get() && flushing.compareAndSet(false, true)) {
      runOnEventLoop(flushAll);
    }
  }

  /** Runs a task on the event loop, after its current work. */
  public void runOnEventLoop(Runnable task) {
    try {
      link.loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The client is shutting down.
      task.run();
    }
  }

  private void flushAll() {
    flushing.set(false);
    Confirmations checks = confirmations;
    if (checks != null) {
      checks.beforeFlush();
    }
    lettuce.flushCommands();
  }

  /** Whether no call is in flight. */
  boolean isIdle() {
    return inFlight.get() == 0;
  }

  /** Whether the connection accepts calls. */
  public boolean isOpen() {
    return !ended.isDone() && lettuce.isOpen();
  }

  /** Whether calls are in flight and no reply has arrived since the given time. */
  public boolean isSilent(long since) {
    return inFlight.get() > 0 && aliveAt - since <= 0 && !heldCalls.wasBlockedAfter(since);
  }

  /** The client's shutdown waits for its closeables, but may return before the disconnect event. */
  private void onClosed() {
    if (!isClosedByStore) {
      observers.forEach(ConnectionEvents::onClosedExternally);
    }
  }

  @Override
  public void onRedisDisconnected(RedisChannelHandler<?, ?> lost) {
    if (lost.isClosed()) {
      if (!(lettuce instanceof RedisChannelHandler)) {
        onClosed(); // A wrapped connection has no closeables.
      }
      ended.complete(null);
    } else {
      // A client of our own, as for a cluster, ends only with the application's event loops.
      if (link.loop instanceof EventExecutor loop && loop.isShuttingDown()) {
        observers.forEach(ConnectionEvents::onClosedExternally);
      }
      closeAsDead();
    }
  }

  public void whenEnded(Runnable action) {
    CompletableFuture<Void> unused = ended.thenRun(action);
  }

  /** Stops accepting calls, and closes the connection once the calls in flight have completed. */
  public void retire() {
    if (ended.complete(null)) {
      Future<?> unused = SharedTimer.schedule(MAX_DRAIN_TIME, this::close);
    }
    if (isIdle()) {
      close();
    }
  }

  public void close() {
    CompletableFuture<Void> unused = closeAsync();
  }

  public CompletableFuture<Void> closeAsync() {
    ended.complete(null);
    if (!closing.compareAndSet(false, true) || isClosed()) {
      return CompletableFuture.completedFuture(null);
    }
    isClosedByStore = true;
    return lettuce.closeAsync();
  }
}
