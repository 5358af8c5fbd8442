// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;

/** Runs the bean from docs/migration.md alongside RedisLockRegistry, on the same keys. */
@ExtendWith(RedisExtension.class)
class Snippets {

  @Bean
  MonolockLockRegistry lockRegistry(ReactiveLocker locker) {
    return new MonolockLockRegistry(locker, "orders");
  }

  @Test
  void oldAndNewInstancesExcludeEachOther(RedisServer server) {
    LettuceConnectionFactory factory = new LettuceConnectionFactory(server.host(), server.port());
    factory.start();
    try (RedisClient client = RedisClient.create(server.uri())) {
      ReactiveLocker locker =
          ReactiveLocker.builder(RedisLockStore.create(client))
              .commandTimeout(Duration.ofMinutes(1))
              .build();
      RedisLockRegistry old = new RedisLockRegistry(factory, "orders");
      List<Lock> locks = List.of(old.obtain("42"), lockRegistry(locker).obtain("42"));

      for (int holder = 0; holder < 2; holder++) {
        assertThat(locks.get(holder).tryLock()).isTrue();
        assertThat(locks.get(1 - holder).tryLock()).isFalse();
        locks.get(holder).unlock();
      }

      await().atMost(Duration.ofMinutes(1)).until(() -> server.commandAsLong("DBSIZE") == 0);
      old.destroy();
      locker.close().block();
    } finally {
      factory.destroy();
    }
  }
}
