// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import io.lettuce.core.RedisFuture;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.monolock.redis.support.Awaited;
import io.monolock.redis.support.ErrorMapping;
import io.monolock.redis.support.SharedTimer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Answers that come whether or not a subscriber still waits; unseen after its cancellation. */
public final class Commands {

  private Commands() {}

  /** Whether the server answers; opens the connection if necessary. */
  public static Mono<String> ping(ReconnectingConnection reconnecting) {
    return exchange(
        reconnecting,
        connection ->
            connection
                .send(redis -> redis.ping())
                .whenComplete((pong, e) -> connection.requiredCommandFailed(e)));
  }

  /** Sends a command other than a script, opening the connection if necessary. Has no timeout. */
  public static <A> Mono<A> send(
      ReconnectingConnection reconnecting,
      Function<RedisAsyncCommands<String, String>, RedisFuture<A>> command) {
    return exchange(reconnecting, connection -> connection.send(command));
  }

  private static <A> Mono<A> exchange(
      ReconnectingConnection reconnecting,
      Function<PipelinedConnection, CompletableFuture<A>> command) {
    Mono<A> resend = opened(reconnecting).flatMap(connection -> of(command.apply(connection)));
    return opened(reconnecting)
        .flatMap(
            connection ->
                of(command.apply(connection))
                    .onErrorResume(connection::mayResendAfter, e -> resend))
        .onErrorMap(ErrorMapping::ofCall);
  }

  /** The connection as soon as calls can be made over it. */
  public static Mono<PipelinedConnection> opened(ReconnectingConnection reconnecting) {
    return result(reconnecting::awaited);
  }

  /** A result of opening connections, waited for as long as that takes. */
  public static <T> Mono<T> result(Supplier<Awaited<T>> awaited) {
    return Mono.defer(
            () -> {
              CompletableFuture<T> result = new CompletableFuture<>();
              awaited
                  .get()
                  .whenDone(
                      (value, e) -> {
                        if (value != null) {
                          result.complete(value);
                        } else if (e != null) {
                          result.completeExceptionally(e);
                        }
                      });
              return of(result);
            })
        .onErrorMap(ErrorMapping::ofConnecting);
  }

  /**
   * A call that changes nothing, and fails when there is no answer for that long. Before it fails,
   * connections that may be dead are given up, and they are even if it was cancelled meanwhile.
   *
   * @param overdue gives up connections that have been silent for that long
   */
  public static <T> Mono<T> within(Duration limit, Mono<T> call, Consumer<Duration> overdue) {
    Mono<T> noAnswer =
        Mono.fromRunnable(() -> overdue.accept(limit))
            .then(Mono.error(() -> ErrorMapping.noAnswer(limit)));
    return Mono.defer(() -> of(call.timeout(SharedTimer.over(limit), noAnswer).toFuture()));
  }

  /** After a cancellation a failure is dropped; Reactor would report it as a dropped error. */
  public static <T> Mono<T> of(CompletableFuture<? extends @Nullable T> future) {
    return Mono.fromFuture(
            () ->
                future.handle(
                    (value, e) -> e == null ? Mono.<T>justOrEmpty(value) : Mono.<T>error(e)),
            true)
        .flatMap(Function.identity());
  }
}
