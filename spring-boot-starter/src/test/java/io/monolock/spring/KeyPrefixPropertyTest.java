// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import io.monolock.spring.docs.Manual;
import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/** Key prefixes that are evidently not what their author meant. */
@ExtendWith(RedisExtension.class)
class KeyPrefixPropertyTest {

  private final RedisServer redis;
  private final ApplicationContextRunner runner;

  KeyPrefixPropertyTest(RedisServer redis) {
    this.redis = redis;
    this.runner =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
            .withPropertyValues("monolock.command-timeout=20s", "monolock.wait-at-most=30s");
  }

  private ApplicationContextRunner with(PropertySource<?> source) {
    return runner
        .withPropertyValues("monolock.redis.url=" + redis.uri())
        .withInitializer(context -> context.getEnvironment().getPropertySources().addFirst(source));
  }

  private ApplicationContextRunner withYaml(String prefix) throws IOException {
    return with(Manual.load("shard: 010\nport: 8080\nmonolock:\n  key-prefix: " + prefix));
  }

  private static void assertRefused(ApplicationContextRunner application, String... texts) {
    application.run(
        context ->
            assertThat(context)
                .getFailure()
                .rootCause()
                .isInstanceOf(StartupRefusedException.class)
                .hasMessageContainingAll(texts)
                .hasMessageContaining("stop all instances"));
  }

  private void assertLocksUnder(String prefix, ApplicationContextRunner application) {
    application.run(
        context -> {
          context.getBean(ReactiveLocker.class).acquire("a").block();
          assertThat(redis.commandAsLong("EXISTS", prefix + "a")).isOne();
        });
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "lock: ",
        " lock:",
        "lock:\n",
        "lock:\u00a0",
        "\"lock:\"",
        "`lock:`",
        "lock: # a comment",
        "“lock:”",
        "„lock:",
        "‘lock’:",
        "«lock:»",
        "\ufefflock:",
        "lock\u200b:",
        // Typographic quotes in a file that is read with the wrong encoding
        "â\u0080\u009clock:â\u0080\u009d",
        "\u0093lock:\u0094",
        "\ufffdlock:\ufffd"
      })
  void strayCharactersAreRefused(String prefix) {
    assertRefused(
        with(new MapPropertySource("typed", Map.of("monolock.key-prefix", prefix))),
        "starts or ends with whitespace");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "$(POD_NAME)-lock | $(POD_NAME)-lock | unresolved",
        "${NO_SUCH_POD}-lock | ${NO_SUCH_POD}-lock | unresolved"
      })
  void misreadPrefixIsRefused(String written, String read, String cause) throws IOException {
    assertRefused(withYaml(written), "monolock.key-prefix '" + read + "'", cause);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "42 | 42",
        "010 | 8",
        "true | true",
        "'010' | 010",
        "${port}-lock | 8080-lock",
        "${NO_SUCH_POD:lock} | lock",
        "'lock:' | lock:",
        "'bücher:' | bücher:",
        "'锁:' | 锁:",
        "\"o'clock jobs:\" | o'clock jobs:"
      })
  void plausiblePrefixIsUsed(String written, String used) throws IOException {
    assertLocksUnder(used, withYaml(written));
  }

  @Test
  void ownStoreKeepsUnusualPrefix() {
    assertLocksUnder(
        "lock: ",
        runner.withBean(
            LockStore.class,
            () -> RedisLockStore.builder(redis.uri()).keyPrefix("lock: ").build()));
  }

  @Test
  void prefixIsNotCheckedWithoutRedis() {
    runner
        .withPropertyValues("monolock.key-prefix=${SET_ONLY_IN_PRODUCTION}")
        .run(context -> assertThat(context).hasNotFailed());
  }
}
