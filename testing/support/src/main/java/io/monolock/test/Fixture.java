// SPDX-License-Identifier: Apache-2.0
package io.monolock.test;

import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;

/** A parameter type that the extension resolves, with its lifecycle operations. */
record Fixture<T extends AutoCloseable>(
    Class<T> type,
    Function<RedisSetup, T> start,
    Consumer<T> reset,
    Function<T, List<RedisServer>> servers) {

  static final List<Fixture<?>> ALL =
      List.of(
          new Fixture<>(
              RedisServer.class, setup -> builder(setup).start(), RedisServer::reset, List::of),
          new Fixture<>(
              RedisCluster.class,
              setup ->
                  setup.behindProxies()
                      ? RedisCluster.startBehindProxies(builder(setup))
                      : RedisCluster.start(builder(setup)),
              RedisCluster::reset,
              RedisCluster::servers),
          new Fixture<>(
              RedisSentinels.class,
              setup ->
                  setup.behindProxies()
                      ? RedisSentinels.startBehindProxies(builder(setup))
                      : RedisSentinels.start(builder(setup)),
              RedisSentinels::reset,
              RedisSentinels::servers),
          new Fixture<>(
              RedisMasters.class,
              setup ->
                  setup.behindProxies()
                      ? RedisMasters.startBehindProxies(setup.masters(), builder(setup))
                      : RedisMasters.start(setup.masters(), builder(setup)),
              RedisMasters::reset,
              RedisMasters::servers));

  static Optional<Fixture<?>> of(Class<?> type) {
    return ALL.stream().<Fixture<?>>map(each -> each).filter(each -> each.type == type).findFirst();
  }

  private static RedisServer.Builder builder(RedisSetup setup) {
    RedisServer.Builder builder = RedisServer.builder();
    return setup.version().isEmpty() ? builder : builder.version(setup.version());
  }
}
