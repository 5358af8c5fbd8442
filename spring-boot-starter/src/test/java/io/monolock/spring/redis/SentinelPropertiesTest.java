// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.monolock.Lock;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.docs.Manual;
import io.monolock.store.LockStore;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** The properties for replica acknowledgements and for the credentials of Sentinels. */
@ExtendWith({RedisExtension.class, OutputCaptureExtension.class})
@Tag("thorough")
class SentinelPropertiesTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class));

  /** Returns the first code block in the given language of the documented safe configuration. */
  private static String recipe(String language) throws IOException {
    return Manual.block("topologies.md", "A safe configuration", language);
  }

  @Test
  void documentedConfigurationKeepsLockThroughFailover(CapturedOutput output) throws IOException {
    try (RedisSentinels group = RedisSentinels.start()) {
      for (ServerNode node : group.nodes()) {
        recipe("")
            .lines()
            .map(line -> line.split(" ", 2))
            .forEach(setting -> node.server().command("CONFIG", "SET", setting[0], setting[1]));
      }
      for (ServerNode node : group.sentinels()) {
        // The Sentinels reach each other as the default user.
        node.server().command("ACL", "SETUSER", "locks", "on", ">sentinel-secret", "&*", "+@all");
      }
      String sentinels =
          group.sentinels().stream()
              .map(node -> node.host() + ":" + node.port())
              .collect(Collectors.joining(","));
      String yaml =
          recipe("yaml")
              .replace("one:26379,two:26379,three:26379", sentinels)
              .replace("#orders", "#" + group.masterName());

      runner
          .withInitializer(Manual.properties(yaml))
          .withPropertyValues(
              "SENTINEL_PASSWORD=sentinel-secret", "monolock.ttl=5m", "monolock.wait-at-most=60s")
          .run(
              context -> {
                ReactiveLocker locker = context.getBean(ReactiveLocker.class);
                Lock lock = locker.acquire("order:42").block(TIMEOUT);
                assertThat(group.master().server().commandAsString("INFO", "commandstats"))
                    .contains("cmdstat_wait:");
                assertThat(group.sentinels())
                    .anyMatch(
                        node ->
                            node.server().commandAsString("CLIENT", "LIST").contains("user=locks"));

                group.awaitNewMaster(group.killMaster());

                assertThat(locker.acquire("order:43").block(TIMEOUT).isValid()).isTrue();
                assertThat(group.master().server().commandAsString("GET", "lock:order:42"))
                    .isEqualTo(lock.token() + lock.metadata());
              });
    }
    assertThat(output).doesNotContain("monolock.replicas", "Unknown property", "sentinel-secret");
  }

  @Test
  void replicaPropertiesApplyToSpringDataRedis(RedisServer server) {
    runner
        .withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class))
        .withPropertyValues(
            "spring.data.redis.url=" + server.uri(),
            "monolock.command-timeout=60s",
            "monolock.replicas.count=1",
            "monolock.replicas.timeout=10ms")
        .run(
            context ->
                assertThatExceptionOfType(LockStoreException.class)
                    .isThrownBy(
                        () -> context.getBean(ReactiveLocker.class).tryAcquire("k").block(TIMEOUT))
                    .matches(e -> e.reason() == Reason.NOT_REPLICATED));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "replicas.count=1 replicas.timeout=1s | (1000 ms) is not below half of monolock.command-timeout (2000 ms)",
        "replicas.count=1 command-timeout=800ms | (500 ms) is not below half of monolock.command-timeout (800 ms)",
        "replicas.timeout=1s | so the store waits for less",
        "replicas.timeout=100ms |",
        "command-timeout=800ms |",
        "replicas.count=1 replicas.timeout=1s command-timeout=3s |",
        "replicas.count=0 replicas.timeout=5s |"
      })
  void ineffectiveReplicaTimeoutIsReported(
      String properties, String warning, RedisServer server, CapturedOutput output) {
    with(properties, server).run(context -> assertThat(context).hasNotFailed());

    if (warning == null) {
      assertThat(output).doesNotContain("monolock.replicas");
    } else {
      assertThat(output).containsOnlyOnce(warning);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "replicas.count=-1 | monolock.replicas.count with value '-1'",
        "replicas.count=1 replicas.timeout=0s | monolock.replicas.timeout with value 'PT0S'",
        "replicas.timeout=0s | monolock.replicas.timeout with value 'PT0S'",
        "redis.sentinel.username=locks | requires monolock.redis.sentinel.password",
        "redis.sentinel.password=hidden | requires a monolock.redis.url like redis-sentinel://"
      })
  void invalidSettingFailsAtStartup(String properties, String message, RedisServer server) {
    with(properties, server)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining(message)
                    .hasMessageNotContaining("hidden"));
  }

  @Test
  void replicaCountWithCustomStoreIsReported(CapturedOutput output) {
    runner
        .withBean(LockStore.class, InMemoryLockStore::create)
        .withPropertyValues("monolock.replicas.count=1")
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(output).containsOnlyOnce("monolock.replicas.count has no effect");
  }

  private ApplicationContextRunner with(String properties, RedisServer server) {
    return runner
        .withPropertyValues("monolock.redis.url=" + server.uri())
        .withPropertyValues(
            List.of(properties.split(" ", -1)).stream()
                .map("monolock."::concat)
                .toArray(String[]::new));
  }
}
