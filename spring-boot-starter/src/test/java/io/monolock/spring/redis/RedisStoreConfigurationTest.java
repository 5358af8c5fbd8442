// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.monolock.ReactiveLocker;
import io.monolock.redis.support.RedisUrl;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.test.CommandProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.Stranger;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.Standalone;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import reactor.core.scheduler.Schedulers;

/** How the Redis store gets its address and connection settings. */
@ExtendWith(RedisExtension.class)
class RedisStoreConfigurationTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ApplicationContextRunner withoutSpringData =
      new ApplicationContextRunner()
          .withPropertyValues("monolock.command-timeout=20s", "monolock.wait-at-most=20s")
          .withConfiguration(
              AutoConfigurations.of(MonolockAutoConfiguration.class, SslAutoConfiguration.class));
  private final ApplicationContextRunner withSpringData =
      withoutSpringData.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class));

  private static void assertLocksIn(RedisServer server, AssertableApplicationContext context) {
    assertThat(context).hasNotFailed();
    ReactiveLocker locker = context.getBean(ReactiveLocker.class);
    locker.acquire("order:42", TIMEOUT).block(TIMEOUT);
    assertThat(server.commandAsLong("EXISTS", "order:42")).isEqualTo(1);
  }

  private static String address(RedisServer server) {
    return server.host() + ":" + server.port();
  }

  private static RedisAccess access(AssertableApplicationContext context) {
    assertThat(context).hasNotFailed();
    return context.getBean(LockRedisClient.class).access();
  }

  @Test
  void locksUseSpringDataRedisProperties(RedisServer server) {
    withSpringData
        .withPropertyValues(
            "spring.data.redis.host=" + server.host(), "spring.data.redis.port=" + server.port())
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void keyPrefixPropertyIsApplied(RedisServer server) {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=" + server.uri(), "monolock.keyPrefix=lock:")
        .run(
            context -> {
              context.getBean(ReactiveLocker.class).acquire("order:42", TIMEOUT).block(TIMEOUT);
              assertThat(server.commandAsLong("EXISTS", "lock:order:42")).isEqualTo(1);
            });
  }

  @Test
  void attemptsAreParkedUnlessDisabled(RedisServer server) {
    ApplicationContextRunner runner =
        withoutSpringData.withPropertyValues("monolock.redis.url=" + server.uri());
    ApplicationContextRunner parkingDisabled =
        runner.withPropertyValues("monolock.park-attempts=false");

    runner.run(
        parking ->
            parkingDisabled.run(
                notParking -> {
                  awaitNotification(parking, server);
                  awaitNotification(notParking, server);
                  // A store also declines while it is opening a connection.
                  for (int round = 0; round < 3; round++) {
                    assertThat(parks(notParking)).isFalse();
                    await().atMost(TIMEOUT).until(() -> parks(parking));
                  }
                }));
  }

  /** A store parks only once Redis has notified it of a change. */
  private static void awaitNotification(AssertableApplicationContext context, RedisServer server) {
    server.command("SET", "other", "another client");
    LockStore store = context.getBean(LockRedisClient.class).store();
    LockKeys keys = LockKeys.of("other");
    store
        .wakeUps(keys, null)
        .concatMap(
            any -> store.acquire(new AcquireRequest(keys, "t".repeat(22), "", TIMEOUT, false)))
        .publishOn(Schedulers.boundedElastic())
        .doOnNext(any -> server.command("DEL", "other"))
        .filter(Grant.Granted.class::isInstance)
        .blockFirst(TIMEOUT);
  }

  private static boolean parks(AssertableApplicationContext context) {
    return context
        .getBean(LockRedisClient.class)
        .store()
        .in(new Mode(1, true))
        .park(new AcquireRequest(LockKeys.of("order:42"), "t".repeat(22), "", TIMEOUT, false))
        .blockOptional(TIMEOUT)
        .isPresent();
  }

  @Test
  void connectionsAreOpenedAtStartup() {
    try (RedisServer server = RedisServer.start()) {
      withoutSpringData
          .withPropertyValues(
              "monolock.redis.url=" + server.uri(), "monolock.redis.client-name=warm")
          .run(
              context ->
                  await()
                      .atMost(TIMEOUT)
                      .until(() -> server.commandAsString("CLIENT", "LIST").contains("name=warm")));
    }
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void applicationStartsWithoutRedisAndWarnsOnce(CapturedOutput output, RedisServer server) {
    server.stop();
    withoutSpringData
        .withPropertyValues("monolock.redis.url=" + server.uri())
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              await()
                  .atMost(TIMEOUT)
                  .until(() -> output.getAll().contains("Redis is not available for locks yet"));
            });
    assertThat(output.getAll().lines())
        .filteredOn(line -> line.contains("WARN") && line.contains(":" + server.port()))
        .hasSize(1);
  }

  @Test
  void locksUseServiceConnection(RedisServer server) {
    DataRedisConnectionDetails details =
        new DataRedisConnectionDetails() {
          @Override
          public Standalone getStandalone() {
            return Standalone.of(server.host(), server.port());
          }
        };
    withSpringData
        .withBean(DataRedisConnectionDetails.class, () -> details)
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void locksUseCustomConnectionFactory(RedisServer server) {
    withSpringData
        .withPropertyValues("spring.data.redis.port=1")
        .withBean(
            RedisConnectionFactory.class,
            () -> new LettuceConnectionFactory(server.host(), server.port()))
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void locksUseConnectionFactoryWithoutBootAutoConfiguration(RedisServer server) {
    ApplicationContextRunner withFactory =
        withoutSpringData.withBean(
            RedisConnectionFactory.class,
            () -> new LettuceConnectionFactory(server.host(), server.port()));
    withFactory.run(context -> assertLocksIn(server, context));
    withFactory
        .withClassLoader(new FilteredClassLoader("org.springframework.boot.data"))
        .run(context -> assertLocksIn(server, context));
  }

  record EarlyLockerUser(ReactiveLocker locker) {}

  @Test
  void connectionFactoryMayBeCreatedAfterBeanThatNeedsLocker(RedisServer server) {
    withSpringData
        .withPropertyValues("spring.data.redis.port=1")
        .withBean(EarlyLockerUser.class)
        .withBean(
            RedisConnectionFactory.class,
            () -> new LettuceConnectionFactory(server.host(), server.port()))
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void unsupportedConnectionFactoryFailsAtStartup() {
    withoutSpringData
        .withBean(RedisConnectionFactory.class, () -> mock(RedisConnectionFactory.class))
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining("neither a Lettuce nor a Jedis connection factory")
                    .hasMessageContaining("monolock.redis.url"));
  }

  @Test
  void locksUsePrimaryConnectionFactoryBean(RedisServer server) {
    withSpringData
        .withPropertyValues("spring.data.redis.port=1")
        .withBean("cache", RedisConnectionFactory.class, () -> new LettuceConnectionFactory())
        .withBean(
            "orders",
            RedisConnectionFactory.class,
            () -> new LettuceConnectionFactory(server.host(), server.port()),
            definition -> definition.setPrimary(true))
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void multipleConnectionFactoriesWithoutPrimaryBeanFailAtStartup() {
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(MonolockAutoConfiguration.class, SslAutoConfiguration.class))
        .withBean(DataRedisConnectionDetails.class, () -> new DataRedisConnectionDetails() {})
        .withBean("cache", LettuceConnectionFactory.class, LettuceConnectionFactory::new)
        .withBean("orders", LettuceConnectionFactory.class, LettuceConnectionFactory::new)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .isInstanceOf(NoUniqueBeanDefinitionException.class)
                    .hasMessageContainingAll("cache", "orders"));
  }

  @Test
  void locksUseApplicationRedisWhenClientIsJedis(RedisServer server) {
    withSpringData
        .withPropertyValues(
            "spring.data.redis.client-type=jedis",
            "spring.data.redis.host=" + server.host(),
            "spring.data.redis.port=" + server.port())
        .run(
            context -> {
              assertThat(context).doesNotHaveBean(LettuceConnectionFactory.class);
              assertLocksIn(server, context);
            });
  }

  @Test
  void monolockUrlOverridesSpringDataProperties(RedisServer server) {
    withSpringData
        .withPropertyValues("spring.data.redis.port=1", "monolock.redis.url=" + server.uri())
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void monolockUrlWorksWithoutSpringData(RedisServer server) {
    withoutSpringData
        .withClassLoader(
            new FilteredClassLoader("org.springframework.data", "org.springframework.boot.data"))
        .withPropertyValues("monolock.redis.url=" + server.uri())
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void springDataSettingsApplyToLockClient(RedisServer server) {
    withSpringData
        .withPropertyValues(
            "spring.data.redis.url=rediss://alice:secret@" + address(server) + "/3",
            "spring.data.redis.client-name=shop",
            "spring.data.redis.timeout=7s",
            "spring.data.redis.connect-timeout=3s")
        .run(
            context -> {
              RedisAccess access = access(context);
              RedisURI uri = access.uris().get(0);
              assertThat(uri.getHost()).isEqualTo(server.host());
              assertThat(uri.getPort()).isEqualTo(server.port());
              assertThat(uri.getDatabase()).isEqualTo(3);
              assertThat(uri.isSsl()).isTrue();
              assertThat(uri.getClientName()).isEqualTo("shop");
              assertThat(uri.getTimeout()).isEqualTo(Duration.ofSeconds(7));
              assertCredentials(uri, "alice", "secret");
              assertThat(access.options().getSocketOptions().getConnectTimeout())
                  .isEqualTo(Duration.ofSeconds(3));
              assertThat(access.resources()).isSameAs(context.getBean(ClientResources.class));
            });
  }

  @Test
  void lettuceCustomizerAppliesToLockClient(RedisServer server) {
    withSpringData
        .withPropertyValues("spring.data.redis.url=" + server.uri())
        .withBean(
            LettuceClientConfigurationBuilderCustomizer.class,
            () -> builder -> builder.useSsl().disablePeerVerification())
        .run(
            context -> {
              assertThat(access(context).uris().get(0).isSsl()).isTrue();
              assertThat(access(context).uris().get(0).isVerifyPeer()).isFalse();
            });
  }

  @Test
  void monolockPropertiesOverrideUrlSettings(RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=redis://bob:wrong@" + address(server) + "/3",
            "monolock.redis.username=alice",
            "monolock.redis.password=secret",
            "monolock.redis.database=5",
            "monolock.redis.client-name=locks",
            "monolock.redis.connect-timeout=4s",
            "monolock.redis.ssl.enabled=true")
        .run(
            context -> {
              RedisAccess access = access(context);
              RedisURI uri = access.uris().get(0);
              assertThat(uri.getHost()).isEqualTo(server.host());
              assertThat(uri.getPort()).isEqualTo(server.port());
              assertThat(uri.getDatabase()).isEqualTo(5);
              assertThat(uri.isSsl()).isTrue();
              assertThat(uri.getClientName()).isEqualTo("locks");
              assertThat(uri.getTimeout()).isEqualTo(Duration.ofSeconds(4));
              assertThat(access.options().getSocketOptions().getConnectTimeout())
                  .isEqualTo(Duration.ofSeconds(4));
              assertCredentials(uri, "alice", "secret");
            });
  }

  @Test
  void passwordPropertyReplacesUserAndPasswordInUrl(RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=redis://bob:wrong@" + address(server),
            "monolock.redis.password=secret")
        .run(context -> assertCredentials(access(context).uris().get(0), null, "secret"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "password",
        "password username",
        "ssl.bundle",
        "sentinel.password sentinel.username"
      })
  void emptyOptionalSettingsAreUnset(String names, RedisServer server) {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=redis://bob:secret@" + address(server))
        .withPropertyValues(names.replaceAll("\\S+", "monolock.redis.$0=").split(" "))
        .run(
            context -> {
              assertCredentials(access(context).uris().get(0), "bob", "secret");
              assertThat(access(context).usesTls()).isFalse();
            });
  }

  @Test
  void emptyOptionalSettingsDoNotRequireUrl(RedisServer server) {
    withSpringData
        .withPropertyValues(
            "spring.data.redis.url=" + server.uri(),
            "monolock.redis.password=",
            "monolock.redis.ssl.bundle=")
        .run(context -> assertLocksIn(server, context));
  }

  @Test
  void emptyPasswordWithUsernameOverridesUrl(RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=redis://bob:secret@" + address(server),
            "monolock.redis.username=alice",
            "monolock.redis.password=")
        .run(context -> assertCredentials(access(context).uris().get(0), "alice", ""));
  }

  @ParameterizedTest
  @CsvSource({
    "ssl.enabled=true,",
    "ssl.bundle=locks,",
    "ssl.enabled=false, 'rediss://. For TLS, also remove monolock.redis.ssl.enabled=false'",
    "ssl.bundle=, start it with rediss://"
  })
  void tlsParameterNeedsSettingThatTurnsTlsOn(String setting, String error, RedisServer server) {
    withoutSpringData
        .withBean(SslBundles.class, () -> new DefaultSslBundleRegistry("locks", SslBundle.of(null)))
        .withPropertyValues(
            "monolock.redis.url=redis://" + address(server) + "?ssl=true",
            "monolock.redis." + setting)
        .run(
            context -> {
              if (error == null) {
                assertThat(access(context).usesTls()).isTrue();
              } else {
                assertThat(context).getFailure().hasStackTraceContaining(error);
              }
            });
  }

  @ParameterizedTest
  @CsvSource({
    "redis://cache.invalid/one, the database",
    "redis://cache.invalid:70000, address or a parameter is invalid",
    "cache.invalid, the scheme is missing"
  })
  void otherUrlErrorsGiveNoAdviceAboutTls(String url, String part) {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=" + url, "monolock.redis.ssl.enabled=false")
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining(part)
                    .hasMessageNotContaining("TLS"));
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  private static void assertCredentials(RedisURI uri, String username, String password) {
    var credentials = uri.getCredentialsProvider().resolveCredentials().block(TIMEOUT);
    assertThat(credentials.getUsername()).isEqualTo(username);
    assertThat(new String(credentials.getPassword())).isEqualTo(password);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "monolock.redis.username=alice",
        "monolock.redis.password=secret",
        "monolock.redis.database=3",
        "monolock.redis.clientName=locks",
        "monolock.redis.connect-timeout=4s",
        "monolock.redis.ssl.enabled=true",
        "monolock.redis.ssl.bundle=locks"
      })
  void connectionPropertiesWithoutUrlFailAtStartup(String property) {
    for (ApplicationContextRunner runner : List.of(withSpringData, withoutSpringData)) {
      runner
          .withPropertyValues(property)
          .run(
              context ->
                  assertThat(context)
                      .getFailure()
                      .rootCause()
                      .hasMessageContaining("monolock.redis.url")
                      .hasMessageContaining("spring.data.redis")
                      .hasMessageNotContaining("secret"));
    }
  }

  /** Kubernetes sets such environment variables if a service is named monolock-redis. */
  @Test
  void unknownRedisVariableDoesNotRequireUrl() {
    var variables =
        new SystemEnvironmentPropertySource(
            "systemEnvironment", Map.of("MONOLOCK_REDIS_PORT", "tcp://10.0.0.1:6379"));
    withoutSpringData
        .withInitializer(
            context -> context.getEnvironment().getPropertySources().addFirst(variables))
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void unknownSslBundleFailsAtStartup(RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=" + server.uri(), "monolock.redis.ssl.bundle=nowhere")
        .run(
            context ->
                assertThat(context).getFailure().rootCause().hasMessageContaining("nowhere"));
  }

  @Test
  void invalidUrlIsReportedWithoutItsPassword() {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=redis:/alice:secret@redis.example")
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining("monolock.redis.url must be like redis://")
                    .hasMessageNotContaining("secret"));
  }

  @Test
  void usernameWithoutPasswordFailsAtStartup(RedisServer server) {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=" + server.uri(), "monolock.redis.username=alice")
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining("monolock.redis.password"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "monolock.redis.connect-timeout=0s | connect-timeout with value 'PT0S' is invalid: it must be longer",
        "monolock.redis.url= | monolock.redis.url must be like redis://",
        "monolock.redis.database=-1 | database with value '-1' is invalid: it must be zero or more",
        "monolock.key-prefix={shop} | key-prefix with value '{shop}' is invalid: prefix must have no brace"
      })
  void invalidPropertyIsNamedInStartupFailure(String property, String message, RedisServer server) {
    withoutSpringData
        .withPropertyValues("monolock.redis.url=" + server.uri(), property)
        .run(context -> assertThat(context.getStartupFailure()).hasStackTraceContaining(message));
  }

  @ParameterizedTest
  @ValueSource(strings = {"lettuce", "jedis"})
  void redissUrlNeverSendsPasswordInPlainText(String client) {
    try (Stranger server = Stranger.silent()) {
      withSpringData
          .withPropertyValues(
              "spring.data.redis.client-type=" + client,
              "spring.data.redis.url=rediss://:secret@" + server.host() + ":" + server.port())
          .run(
              context -> {
                await().atMost(TIMEOUT).until(() -> !server.received().isEmpty());
                assertThat(server.received())
                    .as("a TLS handshake")
                    .startsWith("\u0016\u0003")
                    .doesNotContain("secret");
              });
    }
  }

  @Test
  @Tag("thorough")
  void sentinelUrlIsSupported(RedisSentinels sentinels) {
    withSpringData
        .withPropertyValues("monolock.redis.url=" + sentinels.uri())
        .run(context -> assertLocksIn(sentinels.master().server(), context));
  }

  @Test
  void sentinelsAreDescribedWithoutCredentials() {
    RedisURI uri =
        new RedisUrl("url", "").parse("redis-sentinel://:p@ss@s_1:7001,s_2:7002/3#orders");

    assertThat(RedisAccess.toPrimary(List.of(uri), ClientOptions.create(), null))
        .hasToString("Redis primary 'orders' via Sentinels s_1:7001,s_2:7002, database 3, TLS off");
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void redisAddressIsLoggedOnceWithoutCredentials(CapturedOutput output, RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=redis://alice:secret@" + address(server) + "/3",
            "monolock.key-prefix=lock:")
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(output)
        .containsOnlyOnce(
            "Locks are stored in Redis "
                + address(server)
                + ", database 3, TLS off, key prefix 'lock:'")
        .doesNotContain("secret");
  }

  @Test
  void auxiliaryKeysCanBeHashTagged(RedisServer server) {
    withoutSpringData
        .withPropertyValues(
            "monolock.redis.url=" + server.uri(),
            "monolock.fenced=true",
            "monolock.hash-tag-auxiliary-keys=true")
        .run(
            context -> {
              assertLocksIn(server, context);
              assertThat(server.commandAsLong("EXISTS", "{order:42}:fence")).isOne();
            });
  }

  @Test
  void lockClientDoesNotAskForMaintenanceNotices(RedisServer server) {
    List<String> words = new CopyOnWriteArrayList<>();
    CommandProxy.Rule recorder =
        command -> {
          words.addAll(command);
          return Optional.empty();
        };
    try (CommandProxy proxy = CommandProxy.before(server, () -> recorder)) {
      withSpringData
          .withPropertyValues("spring.data.redis.url=" + proxy.uri())
          .run(context -> assertLocksIn(server, context));
    }

    assertThat(words).contains("HELLO").doesNotContain("MAINT_NOTIFICATIONS");
  }
}
