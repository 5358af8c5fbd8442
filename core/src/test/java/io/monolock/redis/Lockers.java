// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.redis.connection.Topology;
import io.monolock.store.LockStore;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import reactor.core.publisher.Mono;

/** Creates lockers, stores and clients, and closes them after each test. */
public final class Lockers implements AfterEachCallback {

  public static final Duration LIMIT = Duration.ofSeconds(40);

  /** Includes opening a connection, which is slow when all processors are busy. */
  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(10);

  private final Deque<Runnable> toClose = new ArrayDeque<>();

  /** Creates a locker on a single server. */
  public ReactiveLocker on(String uri) {
    return on(RedisURI.create(uri));
  }

  public ReactiveLocker on(RedisURI uri) {
    return over(RedisLockStore.create(client(), uri));
  }

  public ReactiveLocker on(RedisCluster cluster) {
    return over(RedisLockStore.create(client(cluster)));
  }

  public ReactiveLocker over(LockStore store) {
    return over(store, COMMAND_TIMEOUT);
  }

  public ReactiveLocker over(LockStore store, Duration commandTimeout) {
    return build(ReactiveLocker.builder(store).commandTimeout(commandTimeout));
  }

  public ReactiveLocker build(ReactiveLocker.Builder builder) {
    ReactiveLocker locker = builder.build();
    toClose.push(() -> locker.close().block(LIMIT));
    return locker;
  }

  /** Registers a store that no locker will close. */
  public <S extends LockStore> S store(S store) {
    toClose.push(() -> store.close().block(LIMIT));
    return store;
  }

  /** Registers a server or proxy. Resources are closed in reverse order of registration. */
  public <C extends AutoCloseable> C closing(C resource) {
    toClose.push(
        () -> {
          try {
            resource.close();
          } catch (Exception e) {
            throw new AssertionError(e);
          }
        });
    return resource;
  }

  public RedisClient client() {
    RedisClient client = RedisClient.create();
    toClose.push(() -> client.shutdown(Duration.ZERO, Duration.ofSeconds(2)));
    return client;
  }

  /** Creates a store whose client never loses the reply that rejects a login. */
  RedisLockStore storeWithoutHandshakeRace(RedisURI uri) {
    RedisClient client = closing(RedisClient.create(closing(new HandshakeRace()).resources));
    return store(RedisLockStore.create(client, uri));
  }

  public RedisClusterClient client(RedisCluster cluster) {
    return client(cluster.uris().stream().map(RedisURI::create).toArray(RedisURI[]::new));
  }

  public RedisClusterClient client(RedisURI... seeds) {
    RedisClusterClient client = RedisClusterClient.create(List.of(seeds));
    toClose.push(() -> client.shutdown(Duration.ZERO, Duration.ofSeconds(2)));
    return client;
  }

  public static <T> T get(Mono<T> mono) {
    return mono.block(LIMIT);
  }

  /** A new connection is usable only after the calls that waited for it have been notified. */
  static PipelinedConnection awaitConnection(RedisLockStore store) {
    return await()
        .atMost(LIMIT)
        .until(() -> store.topology.route("key", Topology.Purpose.ANY).usable(), Objects::nonNull);
  }

  /** A waiter listens for notifications only once it has been refused. */
  static void awaitTrackingClient(RedisServer server) {
    await()
        .atMost(LIMIT)
        .until(() -> !server.commandAsString("INFO", "clients").contains("tracking_clients:0"));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    while (!toClose.isEmpty()) {
      toClose.pop().run();
    }
  }
}
