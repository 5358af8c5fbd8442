// SPDX-License-Identifier: Apache-2.0
package io.monolock.shedlock;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.RedisClient;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Runs the bean from docs/migration.md alongside RedisLockProvider, on the same keys. */
@ExtendWith(RedisExtension.class)
class Snippets {

  @Bean
  LockProvider lockProvider(ReactiveLocker locker) {
    return new MonolockLockProvider(locker, "default");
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
      List<LockProvider> providers = List.of(new RedisLockProvider(factory), lockProvider(locker));
      Duration hour = Duration.ofHours(1);

      for (int holder = 0; holder < 2; holder++) {
        LockConfiguration job = new LockConfiguration(Instant.now(), "job" + holder, hour, hour);
        SimpleLock lock = providers.get(holder).lock(job).orElseThrow();
        assertThat(providers.get(1 - holder).lock(job)).isEmpty();
        lock.unlock();
        assertThat(providers.get(1 - holder).lock(job)).as("during lockAtLeastFor").isEmpty();
      }

      locker.close().block();
    } finally {
      factory.destroy();
    }
  }
}
