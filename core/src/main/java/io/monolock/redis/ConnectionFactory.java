// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Opens connections to the server that takes the writes at the moment. */
@FunctionalInterface
interface ConnectionFactory {

  /** Starts to open a connection; called {@link #apart}, so it may block. */
  CompletionStage<StatefulRedisConnection<String, String>> open();

  /** How long that may take, until the connection is ready for calls. */
  default Duration timeout() {
    return RedisURI.DEFAULT_TIMEOUT_DURATION;
  }

  /** Connects to one URI, without following failovers. */
  static ConnectionFactory of(RedisClient client, RedisURI uri) {
    return new ConnectionFactory() {
      @Override
      public CompletionStage<StatefulRedisConnection<String, String>> open() {
        return connect(client, uri);
      }

      @Override
      public boolean credentialsMayChange() {
        return RedisUris.mayChange(uri);
      }
    };
  }

  /** Fails unless a new connection leads to a supported server that is the store's primary. */
  default CompletionStage<?> verify(StatefulRedisConnection<String, String> connection) {
    return Handshake.of(connection).thenAccept(runId -> admit(connection, runId.orElse(null)));
  }

  /** See {@link PrimaryTracker#admit}. */
  default void admit(StatefulRedisConnection<String, String> connection, @Nullable String runId) {}

  /** See {@link Topology#primaryChanges}. */
  default Flux<String> primaryChanges() {
    return Flux.never();
  }

  /** Whether a new connection may authenticate as a different user. */
  default boolean credentialsMayChange() {
    return false;
  }

  /** Called when a connection was reset or silent; the factory's own may be dead as well. */
  default void foundDead() {}

  /** Stops watching for failovers. */
  default Mono<Void> close() {
    return Mono.empty();
  }

  /**
   * Connects once the provider of credentials has answered. Lettuce asks it again, and would keep a
   * thread until then, so one that hangs would take ever more of them.
   */
  static CompletionStage<StatefulRedisConnection<String, String>> connect(
      RedisClient client, RedisURI uri) {
    return uri.getCredentialsProvider()
        .resolveCredentials()
        .toFuture()
        .thenCompose(any -> apart(() -> client.connectAsync(StringCodec.UTF8, uri)));
  }

  /**
   * Begins in a thread of its own what may block. Lettuce does when it connects, until a provider
   * of credentials has answered; one that is slow would use up the threads of a pool.
   */
  static <T> CompletableFuture<T> apart(Supplier<? extends CompletionStage<T>> task) {
    return CompletableFuture.supplyAsync(task, ConnectionFactory::start)
        .thenCompose(Function.identity());
  }

  private static void start(Runnable task) {
    Thread thread = new Thread(task, "monolock-redis-connect");
    thread.setDaemon(true);
    thread.start();
  }

  /** The timeout of a URI; the default one if it has none. */
  static Duration timeout(RedisURI uri) {
    Duration timeout = uri.getTimeout();
    return timeout.isZero() || timeout.isNegative() ? RedisURI.DEFAULT_TIMEOUT_DURATION : timeout;
  }

  /** Whether the server has the keys of that name. */
  default boolean leadsTo(String name) {
    return true;
  }

  /** Called when a connection of this factory led to a replica, which refuses writes. */
  default void ledToReplica() {}

  /** The topology, as {@link io.monolock.store.StoreHealth} names it. */
  default String topology() {
    return "standalone";
  }
}
