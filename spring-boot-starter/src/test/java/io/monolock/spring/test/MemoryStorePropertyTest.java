// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** With {@code monolock.store=memory}, the application needs no Redis. */
class MemoryStorePropertyTest {

  private final ApplicationContextRunner memory =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
          .withPropertyValues("monolock.store=memory");

  @Configuration(proxyBeanMethods = false)
  static class CustomStore {
    @Bean
    LockStore monolockStore() {
      return InMemoryLockStore.create();
    }
  }

  @Test
  void locksAreKeptInMemory() {
    memory.run(
        context -> {
          ReactiveLocker locker = context.getBean(ReactiveLocker.class);

          assertThat(locker.withLock("a", locker.inspect("a")).block(Duration.ofSeconds(30)))
              .isNotNull();
          assertThat(locker.inspect("a").blockOptional(Duration.ofSeconds(30))).isEmpty();
        });
  }

  @Test
  void memoryStoreOverridesRedisUrlAndStoreBean() {
    memory
        .withPropertyValues("monolock.redis.url=never-read")
        .withUserConfiguration(CustomStore.class)
        .run(
            context ->
                assertThat(context.getBean(LockStore.class))
                    .isSameAs(context.getBean("monolockMemoryStore")));
  }

  @Test
  void memoryStoreOverridesPrimaryStoreBean() {
    memory
        .withBean(
            "own",
            LockStore.class,
            InMemoryLockStore::create,
            definition -> definition.setPrimary(true))
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              assertThat(context.getBean(LockStore.class))
                  .isSameAs(context.getBean("monolockMemoryStore"));
            });
  }

  @Test
  void redisKeyPrefixIsIgnored() {
    memory
        .withPropertyValues("monolock.key-prefix=lock:")
        .run(context -> assertThat(context).hasSingleBean(ReactiveLocker.class));
  }

  @Test
  void unknownStoreTypeFailsAtStartup() {
    memory
        .withPropertyValues("monolock.store=memroy")
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("memroy"));
  }
}
