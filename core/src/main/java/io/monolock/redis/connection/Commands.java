// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisFuture;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.OrderedFuture;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Sends commands that run to completion even if their subscriber cancels. */
public final class Commands {

  private Commands() {}

  /** Pings the server, opening the connection if necessary. */
  public static Mono<String> ping(ReconnectingConnection reconnecting) {
    return exchange(
        reconnecting,
        connection ->
            connection
                .send(redis -> redis.ping())
                .whenComplete((pong, e) -> connection.onRequiredCommandFailed(e)));
  }

  /** Sends a command other than a script, opening the connection if necessary. Has no timeout. */
  public static <A> Mono<A> send(
      ReconnectingConnection reconnecting,
      Function<RedisAsyncCommands<String, String>, RedisFuture<A>> command) {
    return exchange(reconnecting, connection -> connection.send(command));
  }

  static <A> Mono<A> exchange(
      ReconnectingConnection reconnecting,
      Function<PipelinedConnection, CompletableFuture<A>> command) {
    Mono<A> resend =
        whenReady(reconnecting).flatMap(connection -> fromFuture(command.apply(connection)));
    return whenReady(reconnecting)
        .flatMap(
            connection ->
                fromFuture(command.apply(connection))
                    .onErrorResume(connection::mayResendAfter, e -> resend))
        .onErrorMap(ErrorMapping::ofCall);
  }

  /** Emits the connection as soon as it is ready for calls. */
  public static Mono<PipelinedConnection> whenReady(ReconnectingConnection reconnecting) {
    return toMono(reconnecting::connect);
  }

  /** Adapts the result of a connection attempt to a {@code Mono}, without a timeout. */
  public static <T> Mono<T> toMono(Supplier<OrderedFuture<T>> future) {
    return Mono.defer(
            () -> {
              CompletableFuture<T> result = new CompletableFuture<>();
              future
                  .get()
                  .whenDone(
                      (value, e) -> {
                        if (value != null) {
                          result.complete(value);
                        } else if (e != null) {
                          result.completeExceptionally(e);
                        }
                      });
              return fromFuture(result);
            })
        .onErrorMap(ErrorMapping::ofConnecting);
  }

  /**
   * Applies a timeout to a read-only call. On timeout, connections that may be dead are closed
   * first, even if the call was cancelled meanwhile.
   *
   * @param onTimeout closes connections that have been silent for the given time
   */
  public static <T> Mono<T> withTimeout(
      Duration limit, Mono<T> call, Consumer<Duration> onTimeout) {
    Mono<T> timedOut =
        Mono.fromRunnable(() -> onTimeout.accept(limit))
            .then(Mono.error(() -> ErrorMapping.timeout(limit)));
    return uncancellable(call.timeout(SharedTimer.delay(limit), timedOut));
  }

  /** Merges calls that may fail at once, of which {@code flatMap} would report one as dropped. */
  public static <T> Flux<T> merge(Flux<Mono<T>> calls) {
    return calls
        .flatMap(call -> call.materialize().filter(signal -> !signal.isOnComplete()))
        .dematerialize();
  }

  /** Returns work that carries on if its subscriber cancels. */
  public static <T> Mono<T> uncancellable(Mono<T> work) {
    return Mono.defer(() -> fromFuture(work.toFuture()));
  }

  /**
   * Adapts a future. Ignores a failure after cancellation, which Reactor would report as dropped.
   */
  public static <T> Mono<T> fromFuture(CompletableFuture<? extends @Nullable T> future) {
    return Mono.fromFuture(
            () ->
                future.handle(
                    (value, e) -> e == null ? Mono.<T>justOrEmpty(value) : Mono.<T>error(e)),
            true)
        .flatMap(Function.identity());
  }
}
