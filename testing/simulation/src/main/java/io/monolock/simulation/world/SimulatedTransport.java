// SPDX-License-Identifier: Apache-2.0
package io.monolock.simulation.world;

import io.monolock.redis.command.ScriptTransport;
import io.monolock.redis.support.InvalidationListener;
import io.monolock.redis.support.ParkedReply;
import io.monolock.redis.support.ScriptRequest;
import io.monolock.store.LockKeys;
import io.monolock.store.Mode;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Replaces the Lettuce connections, and chooses among them as {@code RedisNode} does. */
final class SimulatedTransport implements ScriptTransport {
  private static final long REOPEN_PAUSE = 500_000_000;

  private final Link link;
  private final SimulatedStore.Capabilities capabilities;
  private final InvalidationListener listener;
  private boolean isClosed;

  SimulatedTransport(
      Link link, SimulatedStore.Capabilities capabilities, InvalidationListener listener) {
    this.link = link;
    this.capabilities = capabilities;
    this.listener = listener;
    link.wait.listen(listener, capabilities.pushes(), this::onWaitConnectionEnded);
  }

  private void onWaitConnectionEnded(boolean wasOpen) {
    link.process.arriveAt(
        link.world.now() + (wasOpen ? 0 : REOPEN_PAUSE),
        () -> {
          if (!isClosed && listener.hasWaiter(key -> true)) {
            link.wait.open();
          }
        });
  }

  @Override
  public <T> Mono<T> run(ScriptRequest request, boolean tracked, Function<Object, T> decoder) {
    Connection connection = tracked && openTracked(request.keys()[0]) ? link.wait : link.work;
    return send(connection, Request.of(request, link.process)).map(decoder);
  }

  @Override
  public <T> Mono<T> runGrant(
      ScriptRequest script,
      boolean tracked,
      Predicate<Object> isGrant,
      BiFunction<Object, @Nullable StoreFailure, T> decoder) {
    Connection untracked = capabilities.isReplicated() ? link.grants : link.work;
    Connection connection = tracked && openTracked(script.keys()[0]) ? link.wait : untracked;
    return sendAndConfirm(connection, Request.of(script, link.process), isGrant, decoder);
  }

  @Override
  public boolean awaitsReplicas(String key) {
    return capabilities.isReplicated();
  }

  @Override
  public Mono<ParkedReply> runParked(
      String[] lists, Duration timeout, ScriptRequest script, Predicate<Object> isGrant) {
    for (Connection connection : isClosed ? List.<Connection>of() : link.parking) {
      if (!connection.isOpen()) {
        connection.open();
        break;
      }
      if (connection.isIdle()) {
        return sendAndConfirm(
            connection,
            Request.of(script, link.process).behindPop(lists),
            isGrant,
            (reply, unconfirmed) -> new ParkedReply(reply, unconfirmed, true));
      }
    }
    return Mono.empty();
  }

  /** Sends {@code WAIT} after the reply, as the store does when no earlier one covers the grant. */
  private <T> Mono<T> sendAndConfirm(
      Connection connection,
      Request request,
      Predicate<Object> isGrant,
      BiFunction<Object, @Nullable StoreFailure, T> decoder) {
    return send(connection, request)
        .flatMap(
            reply ->
                isReplicated(connection, request, isGrant.test(reply))
                    .map(
                        isConfirmed -> decoder.apply(reply, isConfirmed ? null : notReplicated())));
  }

  private Mono<Boolean> isReplicated(Connection connection, Request request, boolean isGrant) {
    return isGrant && capabilities.isReplicated()
        ? send(connection, request.thenWait()).map(Boolean.TRUE::equals).onErrorReturn(false)
        : Mono.just(true);
  }

  private static StoreFailure notReplicated() {
    return new StoreFailure(Reason.NOT_REPLICATED, true, "no replica", null);
  }

  private Mono<Object> send(Connection connection, Request request) {
    return Mono.create(
        sink -> {
          if (isClosed) {
            sink.error(new StoreFailure(Reason.UNAVAILABLE, false, "the store is closed", null));
            return;
          }
          request.commands().stream()
              .filter(command -> command.kind() != Command.Kind.EXTEND)
              .forEach(link.storeListener::sent);
          connection.send(request, sink);
        });
  }

  @Override
  public boolean openTracked(String key) {
    if (!isClosed) {
      link.wait.open();
    }
    return link.wait.isOpen();
  }

  @Override
  public @Nullable Executor beforeNextWrite(String key) {
    return link.work.isOpen() ? task -> link.process.arriveAt(link.world.now(), task) : null;
  }

  /** An extension counts as sent when the store is called, because it may then await a batch. */
  void onExtension(LockKeys keys, String token, Duration ttl, Mode mode) {
    if (!isClosed) {
      link.storeListener.sent(
          new Command(Command.Kind.EXTEND, keys, token, "", ttl, mode.permits(), link.process));
    }
  }

  void overdue(Duration timeout) {
    link.timedOutUpTo =
        Math.max(
            link.timedOutUpTo, link.world.now() - timeout.minus(timeout.dividedBy(8)).toNanos());
    link.connections().forEach(connection -> connection.overdue(timeout.toNanos()));
  }

  void close() {
    isClosed = true;
    link.connections()
        .forEach(capabilities.closesSilently() ? Connection::forget : Connection::cut);
  }
}
