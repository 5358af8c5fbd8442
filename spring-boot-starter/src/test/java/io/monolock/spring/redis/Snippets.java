// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import io.monolock.test.ReplicaPair;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The store bean shown in the documentation. */
class Snippets {

  @Configuration(proxyBeanMethods = false)
  static class OwnStore {
    @Bean
    LockStore lockStore(@Value("${locks.url}") String url) {
      return RedisLockStore.builder(url).keyPrefix("lock:").build();
    }
  }

  @Test
  void storeFollowsReplicaToPrimary() {
    try (ReplicaPair redis = ReplicaPair.start()) {
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
          .withUserConfiguration(OwnStore.class)
          .withPropertyValues("locks.url=" + redis.replica().uri(), "monolock.wait-at-most=60s")
          .run(
              context -> {
                Lock lock = context.getBean(ReactiveLocker.class).acquire("order:42").block();
                assertThat(redis.primary().commandAsString("GET", "lock:order:42"))
                    .isEqualTo(lock.token() + lock.metadata());
              });
    }
  }
}
