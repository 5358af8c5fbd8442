// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisException;
import io.monolock.redis.support.OrderedFuture;
import io.monolock.redis.support.ParkedReply;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * The connections to one server on which scripts wait behind {@code BLPOP}, one script each.
 *
 * <p>A call never waits for a connection and follows no redirection. If no connection is free, the
 * call is skipped and a connection is opened for later calls. Idle and silent connections are
 * closed.
 */
public final class ParkingConnections {

  private static final int SIZE = 4;

  /** Shorter than the interval of {@link KeepAlive}, whose pings would count as use. */
  private static final Duration IDLE_CHECK = Duration.ofSeconds(4);

  /** The pause after a connection could not be opened; the server may have too many clients. */
  private static final long REOPEN_PAUSE = Duration.ofSeconds(10).toNanos();

  private final List<Slot> slots;
  private volatile long pausedUntil = System.nanoTime();

  ParkingConnections(Supplier<ReconnectingConnection> factory) {
    this.slots = Stream.generate(() -> new Slot(factory.get())).limit(SIZE).toList();
  }

  Stream<ReconnectingConnection> all() {
    return slots.stream().map(slot -> slot.reconnecting);
  }

  /**
   * Reserves a connection for a script behind a pop from the lists. The result must be subscribed
   * to once, and is empty if no connection is free.
   */
  public Mono<ParkedReply> run(
      String[] lists,
      Duration timeout,
      Resends resends,
      ScriptRequest request,
      Predicate<Object> isGrant) {
    for (Slot slot : slots) {
      PipelinedConnection connection = slot.reconnecting.usable();
      if (connection != null && connection.isIdle() && slot.reserve()) {
        BlockingPopRoute route = new BlockingPopRoute(connection, lists, timeout);
        return Mono.using(
            () -> slot,
            reserved ->
                new ScriptCall<>(
                    route,
                    resends,
                    request,
                    isGrant,
                    (reply, unconfirmed) ->
                        new ParkedReply(reply, unconfirmed, !route.wasRejected)),
            Slot::free);
      }
    }
    openAnother();
    return Mono.empty();
  }

  private void openAnother() {
    for (Slot slot : System.nanoTime() - pausedUntil < 0 ? List.<Slot>of() : slots) {
      if (slot.reconnecting.usable() == null && slot.reserve()) {
        slot.open();
        return;
      }
    }
  }

  /** A connection, which is reserved while it is being opened, used or closed. */
  private final class Slot {

    private final ReconnectingConnection reconnecting;
    private final AtomicBoolean reserved = new AtomicBoolean();

    Slot(ReconnectingConnection reconnecting) {
      this.reconnecting = reconnecting;
    }

    boolean reserve() {
      return reserved.compareAndSet(false, true);
    }

    void free() {
      reserved.set(false);
    }

    void open() {
      reconnecting
          .connect()
          .whenDone(
              (connection, failure) -> {
                if (connection == null) {
                  pausedUntil = System.nanoTime() + REOPEN_PAUSE;
                } else {
                  new IdleCheck(this, connection).start();
                }
                free();
              });
    }
  }

  /** Confined to the thread of {@link SharedTimer}. */
  private static final class IdleCheck {

    private final Slot slot;
    private final PipelinedConnection connection;
    private Future<?> timer = CompletableFuture.completedFuture(null);

    IdleCheck(Slot slot, PipelinedConnection connection) {
      this.slot = slot;
      this.connection = connection;
    }

    void start() {
      SharedTimer.execute(this::schedule);
      connection.whenEnded(() -> SharedTimer.execute(() -> timer.cancel(false)));
    }

    private void schedule() {
      long since = System.nanoTime();
      if (connection.isOpen()) {
        timer = SharedTimer.schedule(IDLE_CHECK, () -> check(since));
      }
    }

    private void check(long since) {
      if (connection.isSilent(since)) {
        connection.closeAsDead(); // No other call would time out on it.
      } else if (connection.isIdleSince(since) && slot.reserve()) {
        connection.retire();
        slot.free();
      }
      schedule();
    }
  }

  private static final class BlockingPopRoute implements Route {

    private final PipelinedConnection reserved;
    private final String[] lists;
    private final Duration timeout;
    private volatile boolean wasSent;
    private volatile boolean wasRejected;

    BlockingPopRoute(PipelinedConnection reserved, String[] lists, Duration timeout) {
      this.reserved = reserved;
      this.lists = lists;
      this.timeout = timeout;
    }

    @Override
    public @Nullable PipelinedConnection usable() {
      return reserved.isOpen() ? reserved : null;
    }

    @Override
    public void open(long since, OrderedFuture.Listener<PipelinedConnection> call) {
      call.onResult(null, new RedisException("Connection closed"));
    }

    /** Pops only once: a script that is resent after {@code NOSCRIPT} has consumed its signal. */
    @Override
    public void sendPrecedingCommands(PipelinedConnection connection) {
      if (!wasSent) {
        wasSent = true;
        CompletableFuture<?> unused =
            connection
                .send(redis -> redis.blpop(timeout.toMillis() / 1_000.0, lists))
                .whenComplete((signal, e) -> wasRejected = e != null);
        connection.expectSilence(timeout.multipliedBy(2));
      }
    }
  }
}
