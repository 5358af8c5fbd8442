// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.LockStore;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Three servers, each behind a proxy, for the tests of a class. */
final class QuorumServers implements AutoCloseable {

  static final Duration LARGEST_TTL = Duration.ofDays(365);

  /** Long enough that a busy machine does not make a healthy member time out. */
  static final Duration MEMBER_TIMEOUT = Duration.ofSeconds(10);

  final List<RedisServer> servers = Stream.generate(RedisServer::start).limit(3).toList();
  final List<FaultProxy> proxies = servers.stream().map(FaultProxy::before).toList();
  private final RedisClient client = RedisClient.create();
  private final List<QuorumLockStore> stores = new ArrayList<>();

  /** Restores and flushes all servers, whatever a test has done to them. */
  void reset() {
    for (RedisServer server : servers) {
      if (!server.isRunning()) {
        server.restartEmpty();
      }
      server.resume();
      server.command("FLUSHALL");
    }
    proxies.forEach(FaultProxy::reset);
    QuorumLockStore direct =
        QuorumLockStore.create(
            servers.stream()
                .map(server -> RedisLockStore.create(client, RedisURI.create(server.uri())))
                .toList(),
            LARGEST_TTL);
    direct.declareNew().then(direct.close()).block(Duration.ofSeconds(30));
  }

  QuorumLockStore store() {
    return store(LARGEST_TTL, builder -> builder);
  }

  /** Creates a store that reaches the servers through the proxies and stands for one process. */
  QuorumLockStore store(Duration largestTtl, UnaryOperator<QuorumLockStore.Builder> settings) {
    return store(largestTtl, settings, member -> member);
  }

  QuorumLockStore store(
      Duration largestTtl,
      UnaryOperator<QuorumLockStore.Builder> settings,
      UnaryOperator<LockStore> decorator) {
    List<LockStore> members =
        proxies.stream()
            .map(
                proxy ->
                    decorator.apply(RedisLockStore.create(client, RedisURI.create(proxy.uri()))))
            .toList();
    QuorumLockStore store =
        settings
            .apply(QuorumLockStore.builder(members, largestTtl).memberTimeout(MEMBER_TIMEOUT))
            .build();
    stores.add(store);
    return store;
  }

  RedisServer server(int number) {
    return servers.get(number - 1);
  }

  FaultProxy proxy(int number) {
    return proxies.get(number - 1);
  }

  /** Returns the numbers of the servers that have the key, such as {@code [1, 2]}. */
  List<Integer> serversWithKey(String key) {
    return Stream.of(1, 2, 3)
        .filter(number -> server(number).isRunning())
        .filter(number -> server(number).commandAsLong("EXISTS", key) == 1)
        .toList();
  }

  void closeStores() {
    stores.forEach(store -> store.close().block(Duration.ofSeconds(30)));
    stores.clear();
  }

  @Override
  public void close() {
    closeStores();
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    proxies.forEach(FaultProxy::close);
    servers.forEach(RedisServer::close);
  }
}
