// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** An application's test replaces a bean to run without Redis, and keeps its properties. */
class ReplacedInTestsTest {

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class));

  private static void assertErrorNamesRemedy(ApplicationContextRunner test) {
    test.run(
        context ->
            assertThat(context)
                .getFailure()
                .rootCause()
                .hasMessageContaining("set monolock.store=memory"));
    test.withPropertyValues("monolock.store=memory")
        .run(context -> assertThat(context).hasNotFailed());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"key-prefix=lock:", "hash-tag-auxiliary-keys=true", "park-attempts=false"})
  void errorForOwnStoreNamesMemorySetting(String property) {
    assertErrorNamesRemedy(
        runner
            .withPropertyValues("monolock." + property)
            .withBean(LockStore.class, InMemoryLockStore::create));
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        LettuceConnectionFactory.class,
        JedisConnectionFactory.class,
        RedisConnectionFactory.class
      })
  void errorForMockedFactoryNamesMemorySetting(Class<? extends RedisConnectionFactory> type) {
    assertErrorNamesRemedy(runner.withBean(RedisConnectionFactory.class, () -> mock(type)));
  }
}
