// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.docs.Manual;
import io.monolock.store.LockStore;
import io.monolock.test.RedisServer;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.core.env.PropertySource;

/** Values that YAML or Spring Boot reads differently from how they were meant. */
@ExtendWith(OutputCaptureExtension.class)
class PropertyValueTest {

  private static ApplicationContextRunner with(String name, String value) throws IOException {
    String yaml = "shard: 010\nport: 8080\nmonolock:\n  " + name + ": " + value;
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

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "$(POD_NAME)-lock | $(POD_NAME)-lock | unresolved",
        "010 | 8 | number or boolean",
        "no # Norway | false | number or boolean",
        "1.10 | 1.1 | number or boolean",
        "${shard}-lock | 8-lock | number or boolean"
      })
  void changedKeyPrefixIsShownWithCause(
      String written, String used, String cause, CapturedOutput output) throws IOException {
    start("key-prefix", written);

    assertThat(output)
        .containsOnlyOnce("monolock.key-prefix '" + used + "'")
        .contains(cause, "stop all instances");
  }

  @Test
  void unresolvedKeyPrefixFailsWithRedisAndWarningExplainsWhy(CapturedOutput output)
      throws IOException {
    try (RedisServer redis = RedisServer.start()) {
      with("key-prefix", "${NO_SUCH_POD}-lock")
          .withInitializer(
              context ->
                  TestPropertyValues.of("monolock.store=redis", "monolock.redis.url=" + redis.uri())
                      .applyTo(context.getEnvironment(), TestPropertyValues.Type.MAP, "first"))
          .run(context -> assertThat(context).getFailure().hasStackTraceContaining("NO_SUCH_POD"));
    }

    assertThat(output)
        .contains("'${NO_SUCH_POD}-lock' has an unresolved placeholder")
        .doesNotContain("stop all instances");
  }

  @Test
  void unusedCircularPlaceholderDoesNotPreventStartup() throws IOException {
    start("redis.username", "${monolock.redis.username}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"42", "true", "'010'", "${port}-lock", "${NO_SUCH_POD:lock}"})
  void keyPrefixThatIsReadAsWrittenCausesNoWarning(String value, CapturedOutput output)
      throws IOException {
    start("key-prefix", value);

    assertThat(output).doesNotContain("PropertyWarnings");
  }

  @ParameterizedTest
  @CsvSource({
    "metadata, ${secret}, has an unresolved",
    "redis.password, ${secret}, has an unresolved",
    "redis.password, 0777777, differs from what was written",
    "redis.password, {secret}, takes a single value",
    "key-prefix, {orders}, takes a single value",
    "key-prefix, [orders], takes a single value"
  })
  void misreadValueIsReportedButNotShown(
      String name, String value, String warning, CapturedOutput output) throws IOException {
    start(name, value);

    assertThat(output)
        .containsOnlyOnce("monolock." + name + " " + warning)
        .doesNotContain("secret", "777777", "262143", "Did you mean");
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
