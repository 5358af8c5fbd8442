// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.micrometer.MicrometerLockObserver;
import io.monolock.spring.docs.Manual;
import io.monolock.spring.metrics.MetricsAutoConfiguration;
import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Properties that are deprecated, misspelled or padded with whitespace. */
@ExtendWith(OutputCaptureExtension.class)
class PropertyInputTest {

  /** Adds the values as they are; {@code withPropertyValues} would trim them. */
  private static ApplicationContextRunner with(Map<String, Object> properties) {
    return with(new MapPropertySource("typed", properties));
  }

  private static ApplicationContextRunner with(PropertySource<?> source) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
        .withPropertyValues(
            "monolock.store=memory", "monolock.command-timeout=20s", "monolock.wait-at-most=30s")
        .withInitializer(
            context -> {
              context.getEnvironment().getPropertySources().remove("systemEnvironment");
              context.getEnvironment().getPropertySources().addFirst(source);
            });
  }

  private static void start(ApplicationContextRunner runner) {
    runner.run(context -> assertThat(context).hasSingleBean(ReactiveLocker.class));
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
  void unknownPropertyWarningSuggestsClosestName(
      String typed, String nearest, CapturedOutput output) {
    start(with(Map.of("monolock." + typed, "secret")));

    assertThat(output)
        .containsOnlyOnce(
            "monolock." + typed + " is ignored. Did you mean monolock." + nearest + "?")
        .doesNotContain("secret");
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
  void unknownPropertyWithoutNearNamePointsToList(String typed, CapturedOutput output) {
    start(with(Map.of("monolock." + typed, "secret")));

    assertThat(output)
        .containsOnlyOnce(
            "monolock." + typed + " is ignored. Monolock's docs/configuration.md lists")
        .doesNotContain("Did you mean", "secret");
  }

  @Test
  void relaxedNamesAndEmptyGroupsCauseNoWarning(CapturedOutput output) {
    start(with(Map.of("monolock.keyPrefix", "a", "monolock.max_hold", "1h", "monolock.web", "")));
    start(
        with(
            new SystemEnvironmentPropertySource(
                "systemEnvironment",
                Map.of(
                    "MONOLOCK_KEY_PREFIX", "a", "MONOLOCK_MAXHOLD", "1h", "MONOLOCK_TTLL", "1s"))));

    assertThat(output).containsOnlyOnce("Unknown property").contains("monolock.ttll");
  }

  @ParameterizedTest
  @ValueSource(strings = {"memory ", " Memory\t", "MEMORY\u00a0"})
  void storePropertyIsTrimmed(String value) {
    with(Map.of("monolock.store", value))
        .run(context -> assertThat(context).hasSingleBean(InMemoryLockStore.class));
  }

  @ParameterizedTest
  @CsvSource({
    "monolock.key-prefix, true",
    "monolock.hash-tag-auxiliary-keys, true",
    "monolock.park-attempts, false",
    "monolock.allow-eviction, true"
  })
  void storeSettingsAreRejectedWithCustomStore(String property, String value) {
    with(Map.of("monolock.store", "redis ", property, value))
        .withBean(LockStore.class, InMemoryLockStore::create)
        .run(
            context ->
                assertThat(context).getFailure().rootCause().hasMessageStartingWith(property));
  }

  @Test
  void durationsAndSwitchesAreTrimmed() {
    with(Map.of("monolock.ttl", "11s ", "monolock.metrics.enabled", "true "))
        .withConfiguration(AutoConfigurations.of(MetricsAutoConfiguration.class))
        .withBean(SimpleMeterRegistry.class, SimpleMeterRegistry::new)
        .run(
            context -> {
              assertThat(context.getBean(ReactiveLocker.class).defaults().ttl()).hasSeconds(11);
              assertThat(context).hasSingleBean(MicrometerLockObserver.class);
            });
    with(Map.of("monolock.ttl", "11 "))
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining("with a unit"));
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
  @ExtendWith(RedisExtension.class)
  void paddedKeyPrefixIsKeptWithWarning(String prefix, CapturedOutput output, RedisServer redis) {
    with(Map.of(
            "monolock.store",
            "redis",
            "monolock.redis.url",
            redis.uri(),
            "monolock.key-prefix",
            prefix))
        .run(
            context -> {
              context.getBean(ReactiveLocker.class).acquire("a").block();
              assertThat(redis.commandAsLong("EXISTS", prefix + "a")).isOne();
            });

    assertThat(output).containsOnlyOnce("starts or ends with whitespace");
  }

  @ParameterizedTest
  @CsvSource({
    "hand-overs=3, 100",
    "hand-overs=0, 0",
    "hand-over-time=1s, 1000",
    "hand-over-time=1s hand-overs=0, 0",
    "step-back=3ms, 100",
    "hand-overs=0 turn=100ms, 100"
  })
  void deprecatedPropertiesMapToTurn(String settings, long millis, CapturedOutput output) {
    with(Map.of())
        .withPropertyValues(
            Stream.of(settings.split(" ")).map("monolock."::concat).toArray(String[]::new))
        .run(
            context -> {
              assertThat(context.getBean(ReactiveLocker.Builder.class))
                  .hasFieldOrPropertyWithValue("turn", Duration.ofMillis(millis));
            });

    assertThat(output)
        .containsOnlyOnce(settings.substring(0, settings.indexOf('=')) + " is deprecated");
  }

  @Test
  void limitsDefaultToLibraryValues() {
    with(Map.of())
        .run(
            context -> {
              MonolockProperties properties = context.getBean(MonolockProperties.class);
              assertThat(properties.maxWaiters())
                  .isEqualTo(ReactiveLocker.Builder.DEFAULT_MAX_WAITERS);
              assertThat(properties.maxAwaitedKeySets())
                  .isEqualTo(ReactiveLocker.Builder.DEFAULT_MAX_AWAITED_KEY_SETS);
              assertThat(properties.maxRequestBytes().toBytes())
                  .isEqualTo(ReactiveLocker.Builder.DEFAULT_MAX_REQUEST_BYTES);
            });
  }

  @Test
  @ExtendWith(RedisExtension.class)
  void documentedYamlSetsKeyPrefixAndMetadata(RedisServer redis, CapturedOutput output)
      throws IOException {
    with(Manual.load(Manual.block("spring.md", "Set up", "yaml")))
        .withPropertyValues("monolock.store=redis", "REDIS_URL=" + redis.uri(), "HOSTNAME=node-7")
        .run(
            context -> {
              ReactiveLocker locker = context.getBean(ReactiveLocker.class);
              // A JVM's first connection can take longer than the documented wait.
              var options = locker.defaults().waitAtMost(Duration.ofSeconds(30));
              Lock lock = locker.acquire("order:42", options).block();
              assertThat(redis.commandAsString("GET", "lock:order:42"))
                  .isEqualTo(lock.token() + "orders@node-7");
            });

    assertThat(output).doesNotContain("PropertyWarnings");
  }

  @ParameterizedTest
  @ValueSource(strings = {"lock:", "bücher:", "锁:", "o'clock jobs:"})
  void ordinaryKeyPrefixCausesNoWarning(String prefix, CapturedOutput output) {
    with(Map.of("monolock.store", "redis", "monolock.key-prefix", prefix))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(output).doesNotContain("PropertyWarnings");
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
  void monolockBlockNestedUnderAnotherKeyIsReported(
      String parent, String name, CapturedOutput output) {
    start(with(Map.of(parent + ".monolock." + name, "secret")));

    assertThat(output)
        .containsOnlyOnce(parent + ".monolock." + name)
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
    start(with(Map.of(name, "true")));

    assertThat(output).doesNotContain("PropertyWarnings");
  }

  @ParameterizedTest
  @CsvSource({
    "spring.application.name=orders HOSTNAME=node-7, orders@node-7",
    "HOSTNAME=${missing} COMPUTERNAME=DESK-1, application@DESK-1",
    "COMPUTERNAME=DESK-1, application@DESK-1",
    "spring.application.name=${missing} HOSTNAME=node-7, application@node-7",
    "HOSTNAME=node-7 monolock.metadata=mine, mine",
    "HOSTNAME=node-7 monolock.metadata=, ''"
  })
  void metadataDefaultsToApplicationAndHostName(String properties, String metadata) {
    with(Map.of())
        .withPropertyValues(properties.split(" "))
        .run(
            context ->
                assertThat(context.getBean(ReactiveLocker.class).acquire("a").block().metadata())
                    .isEqualTo(metadata));
  }

  @Test
  void hostNameIsResolvedWithoutEnvironmentVariables() {
    with(Map.of("HOSTNAME", " "))
        .run(
            context ->
                assertThat(context.getBean(ReactiveLocker.class).defaults().metadata())
                    .matches("application@\\S+")
                    .doesNotEndWith("@unknown"));
  }
}
