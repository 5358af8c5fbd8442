// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.springframework.aot.hint.predicate.RuntimeHintsPredicates.reflection;

import io.monolock.ReactiveLocker;
import io.monolock.spring.checks.refusal.StartupRefusedException;
import io.monolock.spring.properties.StoreProperties;
import io.monolock.spring.properties.WebProperties;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Properties that are misspelled or misplaced, and the correct ones that resemble them. */
@ExtendWith(OutputCaptureExtension.class)
class UnknownPropertyTest {

  private static final ApplicationContextRunner BARE =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class));
  private static final ApplicationContextRunner MEMORY =
      BARE.withPropertyValues("monolock.store=memory");

  private static ApplicationContextRunner with(String name, String value) {
    return with(MEMORY, new MapPropertySource("typed", Map.of(name, value)));
  }

  private static ApplicationContextRunner with(
      ApplicationContextRunner runner, PropertySource<?> source) {
    return runner.withInitializer(
        context -> context.getEnvironment().getPropertySources().addFirst(source));
  }

  private static PropertySource<?> variable(String name) {
    return new SystemEnvironmentPropertySource("systemEnvironment", Map.of(name, "secret"));
  }

  /** Replaces the source, so that other tests in this JVM do not see the property. */
  private static PropertySource<?> systemProperty(String name, String value) {
    return new MapPropertySource("systemProperties", Map.of(name, value));
  }

  private static void assertStarts(ApplicationContextRunner runner) {
    runner.run(context -> assertThat(context).hasSingleBean(ReactiveLocker.class));
  }

  private static void assertRefused(ApplicationContextRunner runner, String... texts) {
    runner.run(
        context ->
            assertThat(context)
                .getFailure()
                .isInstanceOf(StartupRefusedException.class)
                .hasMessageContainingAll(texts)
                .hasMessageNotContaining("secret"));
  }

  @ParameterizedTest
  @CsvSource({
    "redis.key-prefix, key-prefix",
    "key-prefx, key-prefix",
    "key.prefix, key-prefix",
    "prefix, key-prefix",
    "redis.db, redis.database",
    "redis.host, redis.url",
    "redis.sentinel.nodes, redis.url",
    "redis.sentinel.pasword, redis.sentinel.password",
    "replicas, replicas.count",
    "redis.uri, redis.url",
    "url, redis.url",
    "redis.pasword, redis.password",
    "redis.ttl, ttl",
    "wait, wait-at-most",
    "redis.key.prefix, key-prefix",
    "redis.connection-timeout, redis.connect-timeout",
    "tlt, ttl",
    "comand-timout, command-timeout"
  })
  void refusalSuggestsClosestName(String typed, String nearest) {
    assertRefused(
        with("monolock." + typed, "secret"),
        "monolock." + typed + " (from property source 'typed') is not a property",
        "Set monolock." + nearest + " instead.");
    assertStarts(with("monolock." + nearest, "20s"));
  }

  @Test
  void refusalDoesNotSuggestAPropertyThatIsSet() {
    assertRefused(
        with("monolock.redis.host", "secret").withPropertyValues("monolock.redis.url=redis://h"),
        "move it out of monolock");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "lease-time",
        "permits",
        "timeout",
        "enabled",
        "min-hold",
        "redis.ssl",
        "redis.timeout",
        "redis.sentinel.master-password",
        "web.port"
      })
  void refusalWithoutNearNamePointsToList(String typed) {
    assertRefused(with("monolock." + typed, "secret"), "monolock." + typed, "configuration.md");
    assertStarts(with("orders." + typed, "secret"));
  }

  @Test
  void failureReportNamesAllPropertiesWithTheirLines(@TempDir Path folder, CapturedOutput output)
      throws IOException {
    Path file = folder.resolve("locks.properties");
    Files.writeString(
        file,
        "monolock.key-prefx=secret\nmonolock.redis.pasword=secret\nspring.monolock.ttl=secret");
    var application =
        new SpringApplicationBuilder(MonolockAutoConfiguration.class)
            .web(WebApplicationType.NONE)
            .properties("spring.config.additional-location=" + file.toUri());

    assertThatThrownBy(application::run).isInstanceOf(StartupRefusedException.class);

    assertThat(output)
        .containsSubsequence(
            "APPLICATION FAILED TO START",
            "1. monolock.key-prefx",
            "locks.properties] - 1:",
            "2. monolock.redis.pasword",
            "locks.properties] - 2:",
            "3. spring.monolock.ttl",
            "locks.properties] - 3:",
            "1. Set monolock.key-prefix instead. If that moves the locks")
        .doesNotContain("secret");
  }

  @ParameterizedTest
  @CsvSource({
    "monolock.keyPrefix, a",
    "monolock.max_hold, 1h",
    "monolock.web, ''",
    "monolock.redis.ssl, ''",
    "monolock.web.show-keys, true",
    "monolock.web.finish-on-disconnect, false",
    "monolock.metrics.enabled, false",
    "monolock.endpoint.force-release-enabled, true",
    "monolock.replicas.count, 1"
  })
  void relaxedNamesAndEmptyOrInactiveGroupsStart(String name, String value) {
    assertStarts(
        with(name, value)
            .withClassLoader(
                new FilteredClassLoader(
                    "org.springframework.http",
                    "org.springframework.boot.actuate",
                    "io.micrometer")));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "MONOLOCK_KEY_PREFIX",
        "MONOLOCK_KEYPREFIX",
        "MONOLOCK_PORT",
        "MONOLOCK_SERVICE_HOST",
        "MONOLOCK_REDIS_PORT",
        "MONOLOCK_REDIS_PORT_6379_TCP_ADDR",
        "MONOLOCK_STORE_SERVICE_HOST",
        "MONOLOCK_REDIS_SERVER",
        "SPRING_MONOLOCK_PORT"
      })
  void variablesStartWithoutWarning(String name, CapturedOutput output) {
    assertStarts(with(MEMORY, variable(name)));

    assertThat(output).doesNotContain("PropertyCheck");
  }

  @Test
  void misspelledVariableStartsWithWarning(CapturedOutput output) {
    assertStarts(with(MEMORY, variable("MONOLOCK_KEY_PREFX")));

    assertThat(output)
        .containsOnlyOnce("Did you mean monolock.key-prefix?")
        .doesNotContain("secret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis",
        "version",
        "seed",
        "programs",
        "picture",
        "storm.rounds",
        "storm.delay",
        "twin.seed",
        "twin.sequences",
        "parts.seeds",
        "flush.rounds",
        "quorum.runs",
        "benchmarks.server"
      })
  @ExtendWith(RedisExtension.class)
  void systemPropertiesOfBuildsAndTestsStart(String name, RedisServer redis) {
    ApplicationContextRunner runner = with(BARE, systemProperty("monolock." + name, "6.2"));

    assertStarts(runner.withPropertyValues("monolock.redis.url=" + redis.uri()));
    assertStarts(
        runner
            .withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class))
            .withPropertyValues("spring.data.redis.url=" + redis.uri()));
  }

  @Test
  void urlInPlaceOfRedisVersionFails() {
    with(BARE, systemProperty("monolock.redis", "redis://:secret@cache.invalid"))
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContaining("A URL belongs in monolock.redis.url")
                    .hasMessageNotContaining("secret"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"monolock.key-prefx", "monolock.replicas", "monolock.redis.timeout"})
  void systemPropertyThatResemblesPropertyIsRefused(String name) {
    assertRefused(with(MEMORY, systemProperty(name, "secret")), name, "systemProperties");
  }

  @ParameterizedTest
  @CsvSource({
    "spring, key-prefix",
    "spring, redis.password",
    "spring, key-prefx",
    "spring, store",
    "spring.data.redis, key-prefix",
    "server, redis.url",
    "management, ttl"
  })
  void blockUnderSpringBootsKeysIsRefused(String parent, String name) {
    String nested = parent + ".monolock." + name;

    assertRefused(with(nested, "secret"), nested, "top level");
  }

  @Test
  void propertyInVariableUnderSpringIsRefused() {
    assertRefused(with(MEMORY, variable("SPRING_MONOLOCK_KEY_PREFIX")), "top level");
  }

  @Test
  void blockUnderApplicationsKeyStartsWithWarning(CapturedOutput output) {
    assertStarts(with("orders.monolock.key-prefix", "secret"));

    assertThat(output)
        .containsOnlyOnce("orders.monolock.key-prefix")
        .contains("top level")
        .doesNotContain("secret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "logging.level.io.monolock.store",
        "management.health.monolock.enabled",
        "management.metrics.distribution.percentiles-histogram.monolock",
        "management.metrics.enable.monolock.ttl",
        "spring.ssl.bundle.pem.monolock.truststore.certificate",
        "myapp.monolock.store"
      })
  void otherPropertiesMayMentionMonolock(String name, CapturedOutput output) {
    assertStarts(with(name, "true"));

    assertThat(output).doesNotContain("PropertyCheck");
  }

  @Test
  void nativeImageCanBindRecordsThatAreNotBeans() {
    RuntimeHints hints = new RuntimeHints();
    new DeclaredProperties().registerHints(hints, getClass().getClassLoader());

    assertThat(hints)
        .matches(reflection().onConstructorInvocation(StoreProperties.class.getConstructors()[0]))
        .matches(reflection().onConstructorInvocation(WebProperties.class.getConstructors()[0]));
  }
}
