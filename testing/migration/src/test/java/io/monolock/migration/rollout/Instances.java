// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.rollout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.integration.LockRegistryAutoConfiguration;
import io.monolock.redis.RedisLockStore;
import io.monolock.shedlock.LockProviderAutoConfiguration;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.awaitility.core.ConditionFactory;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;

/** Starts old and new instances of a service on one Redis, and stops them when it is closed. */
final class Instances implements AutoCloseable {

  /** Outlasts any test, so that a slow machine does not let a lease expire. */
  static final Duration LEASE = Duration.ofHours(1);

  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private final RedisServer server;
  private final Deque<Runnable> shutdowns = new ArrayDeque<>();

  Instances(RedisServer server) {
    this.server = server;
  }

  static ConditionFactory eventually() {
    return await().pollInSameThread().pollInterval(Duration.ofMillis(10)).atMost(TIMEOUT);
  }

  static <T> Future<T> inBackground(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    Thread thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
    return task;
  }

  BlockingLocker monolock() {
    return monolock(store -> {});
  }

  BlockingLocker monolock(Consumer<RedisLockStore.Builder> settings) {
    RedisClient client = RedisClient.create(server.uri());
    shutdowns.push(client::shutdown);
    RedisLockStore.Builder store = RedisLockStore.builder(client);
    settings.accept(store);
    ReactiveLocker locker =
        ReactiveLocker.builder(store.build())
            .defaults(LockOptions.of(LEASE).waitAtMost(TIMEOUT))
            .commandTimeout(TIMEOUT)
            .closeTimeout(Duration.ofMillis(10))
            .build();
    // Does not block, because closing waits for the locks that a test leaves held.
    shutdowns.push(() -> locker.close().subscribe());
    return BlockingLocker.of(locker);
  }

  /** Returns an application with the starter and both adapters. */
  ApplicationContextRunner application() {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                AopAutoConfiguration.class,
                MonolockAutoConfiguration.class,
                LockedAutoConfiguration.class,
                LockProviderAutoConfiguration.class,
                LockRegistryAutoConfiguration.class))
        .withPropertyValues(
            "monolock.redis.url=" + server.uri(),
            "monolock.command-timeout=" + TIMEOUT,
            "monolock.close-timeout=10ms");
  }

  RedissonClient redisson() {
    return redisson(LEASE);
  }

  RedissonClient redisson(Duration watchdogTimeout) {
    Config config = new Config().setThreads(1).setNettyThreads(2);
    config.setLockWatchdogTimeout(watchdogTimeout.toMillis());
    config
        .useSingleServer()
        .setAddress(server.uri())
        .setConnectionMinimumIdleSize(1)
        .setConnectTimeout((int) TIMEOUT.toMillis())
        .setTimeout((int) TIMEOUT.toMillis());
    RedissonClient client = Redisson.create(config);
    shutdowns.push(client::shutdown);
    return client;
  }

  LettuceConnectionFactory connectionFactory() {
    LettuceConnectionFactory factory =
        new LettuceConnectionFactory(
            new RedisStandaloneConfiguration(server.host(), server.port()),
            LettuceClientConfiguration.builder().shutdownQuietPeriod(Duration.ZERO).build());
    factory.start();
    shutdowns.push(factory::destroy);
    return factory;
  }

  RedisLockRegistry redisLockRegistry(String registryKey, RedisLockType type) {
    RedisLockRegistry registry = new RedisLockRegistry(connectionFactory(), registryKey, LEASE);
    registry.setRedisLockType(type);
    shutdowns.push(registry::destroy);
    return registry;
  }

  /**
   * Returns a waiter that Redis has refused twice, after which even a PUB_SUB_LOCK sleeps.
   *
   * @param command the Redis command that each refused attempt runs once
   */
  <T> Future<T> startWaiter(String command, Callable<T> acquisition) {
    server.command("CONFIG", "RESETSTAT");
    Future<T> waiter = inBackground(acquisition);
    eventually()
        .untilAsserted(
            () ->
                assertThat(server.commandAsString("INFO", "commandstats"))
                    .containsPattern("cmdstat_" + command + ":calls=(?!1,)"));
    return waiter;
  }

  Duration ttl(String key) {
    return Duration.ofMillis(server.commandAsLong("PTTL", key));
  }

  /** Ends a lease as if its holder had overrun it. */
  void expire(String key) {
    assertThat(server.commandAsLong("PEXPIRE", key, "0")).isOne();
  }

  /** Waits for a release, which can outlast the call that started it. */
  void awaitFree(String key) {
    eventually().until(() -> server.commandAsLong("EXISTS", key) == 0);
  }

  @Override
  public void close() {
    shutdowns.forEach(Runnable::run);
  }
}
