// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ConnectionFuture;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultEventLoopGroupProvider;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.netty.channel.EventLoopGroup;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A class or method that is missing from Lettuce or Netty fails a call at once. */
@ExtendWith(RedisExtension.class)
class IncompatibleLibrariesTest {
  /** Longer than a test may take. */
  private static final LockOptions PATIENT =
      LockOptions.of(Duration.ofSeconds(30)).waitAtMost(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server;

  IncompatibleLibrariesTest(RedisServer server) {
    this.server = server;
  }

  private void assertFailsAtOnce(LockStore store) {
    ReactiveLocker locker = lockers.over(store, Duration.ofHours(1));

    assertThatThrownBy(() -> get(locker.acquire("a", PATIENT)))
        .isInstanceOfSatisfying(
            LockStoreException.class, e -> assertThat(e.isTransient()).isFalse())
        .hasMessageFindingMatch("Lettuce \\d\\.\\d.* with Netty 4\\.\\d")
        .hasMessageContaining("missing");
  }

  @ParameterizedTest
  @ValueSource(strings = {"address", "host name", "list", "sentinel", "cluster"})
  void missingEventLoopClassFailsEveryTopology(String topology) {
    ClientResources resources =
        ClientResources.builder()
            .eventLoopGroupProvider(
                new DefaultEventLoopGroupProvider(1) {
                  @Override
                  public <T extends EventLoopGroup> T allocate(Class<T> type) {
                    throw new NoClassDefFoundError("missing");
                  }
                })
            .build();
    lockers.closing(() -> resources.shutdown(0, 2, TimeUnit.SECONDS).get());
    RedisClient client = lockers.closing(RedisClient.create(resources));
    RedisURI uri = RedisURI.create(server.uri());

    assertFailsAtOnce(
        switch (topology) {
          case "address" -> RedisLockStore.create(client, uri);
          case "host name" ->
              RedisLockStore.create(client, RedisURI.create("localhost", server.port()));
          case "list" ->
              RedisLockStore.create(
                  client, List.of(uri, RedisURI.create("localhost", server.port())));
          case "sentinel" ->
              RedisLockStore.create(
                  client, RedisURI.Builder.sentinel(server.host(), server.port(), "locks").build());
          default ->
              RedisLockStore.create(lockers.closing(RedisClusterClient.create(resources, uri)));
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"getResources", "async", "setAutoFlushCommands", "dispatch"})
  void missingMethodLeavesNoConnectionOpen(String missing) {
    List<StatefulRedisConnection<?, ?>> opened = new CopyOnWriteArrayList<>();
    RedisURI uri = RedisURI.create(server.uri());
    RedisClient client =
        new RedisClient(null, uri) {
          @Override
          public <K, V> ConnectionFuture<StatefulRedisConnection<K, V>> connectAsync(
              RedisCodec<K, V> codec, RedisURI target) {
            return super.connectAsync(codec, target)
                .thenApply(
                    connection -> {
                      opened.add(connection);
                      return without(missing, connection);
                    });
          }
        };

    assertFailsAtOnce(RedisLockStore.create(lockers.closing(client), uri));

    assertThat(opened).isNotEmpty();
    await().atMost(LIMIT).until(() -> opened.stream().noneMatch(StatefulRedisConnection::isOpen));
  }

  @SuppressWarnings("unchecked")
  private static <K, V> StatefulRedisConnection<K, V> without(
      String missing, StatefulRedisConnection<K, V> connection) {
    return (StatefulRedisConnection<K, V>)
        Proxy.newProxyInstance(
            IncompatibleLibrariesTest.class.getClassLoader(),
            new Class<?>[] {StatefulRedisConnection.class},
            (proxy, method, args) -> {
              if (method.getName().equals(missing)) {
                throw new NoSuchMethodError("missing");
              }
              return method.invoke(connection, args);
            });
  }
}
