// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.docs.Manual;
import io.monolock.store.LockStore;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.PropertySource;

/** Values that YAML or Spring Boot reads differently from how they were meant. */
@ExtendWith(OutputCaptureExtension.class)
class PropertyValueTest {

  private static ApplicationContextRunner with(String name, String value) throws IOException {
    String yaml = "monolock:\n  " + name + ": " + value;
    PropertySource<?> source = Manual.load(yaml);
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
        .withInitializer(context -> context.getEnvironment().getPropertySources().addFirst(source));
  }

  private static void start(String name, String value) throws IOException {
    ApplicationContextRunner runner = with(name, value);
    // Without a store bean, these properties would require a Redis URL.
    (name.startsWith("redis.")
            ? runner.withBean(LockStore.class, InMemoryLockStore::create)
            : runner)
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void unusedCircularPlaceholderDoesNotPreventStartup() throws IOException {
    start("redis.username", "${monolock.redis.username}");
  }

  @ParameterizedTest
  @CsvSource({"redis.password, {secret}", "key-prefix, {orders}", "key-prefix, [orders]"})
  void mapOrListIsRefusedButNotShown(String name, String value, CapturedOutput output)
      throws IOException {
    with(name, value)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll(
                        "monolock." + name + " takes a single value", "in quotes")
                    .hasMessageNotContaining("secret"));

    assertThat(output).doesNotContain("secret");
    start(name, '"' + value + '"');
  }

  @ParameterizedTest
  @CsvSource({
    "ttl, 30 s, whole number directly followed by ms",
    "ttl, 1.5s, whole number directly followed by ms",
    "retry.max-backoff, 5min, whole number directly followed by ms",
    "max-request-bytes, 4mb, like 4MB"
  })
  void malformedQuantityFailsWithAcceptedSpelling(String name, String value, String spelling)
      throws IOException {
    with(name, value)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContainingAll(name, value, spelling));
  }
}
