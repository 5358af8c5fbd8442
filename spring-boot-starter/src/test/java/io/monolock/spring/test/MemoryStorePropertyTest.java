// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import java.time.Duration;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestPropertySource;
import reactor.core.publisher.Mono;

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

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis.url",
        "redis.username",
        "redis.password",
        "redis.database",
        "redis.client-name",
        "redis.connect-timeout",
        "redis.ssl.enabled",
        "redis.ssl.bundle",
        "redis.sentinel.username",
        "redis.sentinel.password",
        "replicas.count",
        "replicas.timeout",
        "key-prefix",
        "hash-tag-auxiliary-keys",
        "park-attempts"
      })
  @ExtendWith(OutputCaptureExtension.class)
  void redisSettingIsNeitherValidatedNorReported(String name, CapturedOutput output) {
    memory
        .withPropertyValues("monolock." + name + "=${SET_ONLY_IN_PRODUCTION}")
        .run(context -> assertThat(context).hasSingleBean(ReactiveLocker.class));

    assertThat(output).doesNotContain("monolock." + name);
  }

  @Nested
  @MonolockTest
  @ContextConfiguration(classes = CustomStore.class)
  @TestPropertySource(properties = "monolock.redis.url=${SET_ONLY_IN_PRODUCTION}")
  class InTestSlice {
    @Test
    void redisUrlIsNotResolved(@Autowired ReactiveLocker locker) {
      assertThat(locker.withLock("a", Mono.just("locked")).block()).isEqualTo("locked");
    }
  }

  @Test
  void unknownStoreTypeFailsAtStartup() {
    memory
        .withPropertyValues("monolock.store=memroy")
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("memroy"));
  }
}
