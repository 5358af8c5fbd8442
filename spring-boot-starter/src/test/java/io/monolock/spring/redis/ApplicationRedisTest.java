// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.Mockito.mock;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.EpollProvider;
import io.lettuce.core.resource.SocketAddressResolver;
import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.monolock.test.Stranger;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.AbstractLazyCreationTargetSource;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSocketConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.util.Pool;

/**
 * Whether locks use the factory's settings, Spring Boot's connection details, or fail at startup.
 */
@ExtendWith({RedisExtension.class, OutputCaptureExtension.class})
@Tag("thorough")
class ApplicationRedisTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final String ASSUMED = "Locks are assumed to belong in";

  private RedisServer server;
  private ClientResources resources;
  private ApplicationContextRunner withoutBoot;
  private ApplicationContextRunner application;

  /** Redirects the default port to the test's server, so that no test connects to it. */
  @BeforeEach
  void redirectDefaultPort(RedisServer server) {
    this.server = server;
    resources =
        ClientResources.builder()
            .socketAddressResolver(
                new SocketAddressResolver() {
                  @Override
                  public SocketAddress resolve(RedisURI uri) {
                    return uri.getPort() == RedisURI.DEFAULT_REDIS_PORT
                        ? new InetSocketAddress(server.host(), server.port())
                        : super.resolve(uri);
                  }
                })
            .build();
    withoutBoot =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(MonolockAutoConfiguration.class))
            .withInitializer(
                context -> context.getBeanFactory().registerSingleton("resources", resources));
    application =
        withoutBoot.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class));
  }

  @AfterEach
  void shutDownResources() {
    resources.shutdown(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private void assertLocks(AssertableApplicationContext context, String target) {
    assertThat(context).hasNotFailed();
    assertThat(context.getBean(LockRedisClient.class).access().toString()).contains(target);
    assertLocksIn(server, context);
  }

  private static void assertLocksIn(RedisServer server, AssertableApplicationContext context) {
    assertThat(context).hasNotFailed();
    Lock lock = context.getBean(ReactiveLocker.class).acquire("job", TIMEOUT).block(TIMEOUT);
    int database = context.getBean(LockRedisClient.class).access().uris().get(0).getDatabase();
    try (Jedis jedis = new Jedis(server.host(), server.port())) {
      jedis.select(database);
      assertThat(jedis.get("job")).isEqualTo(lock.token() + lock.metadata());
    }
    lock.release().block(TIMEOUT);
  }

  private static void assertStartupFails(AssertableApplicationContext context, String reason) {
    assertThat(context)
        .getFailure()
        .rootCause()
        .hasMessageContainingAll(reason, "spring.data.redis", "monolock.redis.url", "LockStore");
  }

  private String address() {
    return server.host() + ":" + server.port();
  }

  private ApplicationContextRunner withUnknownFactory() {
    return application.withBean(
        RedisConnectionFactory.class, () -> mock(RedisConnectionFactory.class));
  }

  private ApplicationContextRunner withoutFactory() {
    return application
        .withClassLoader(new FilteredClassLoader("redis.clients"))
        .withPropertyValues("spring.data.redis.client-type=jedis");
  }

  private ApplicationContextRunner withSubclass(RedisStandaloneConfiguration configuration) {
    return withSubclass(configuration, LettuceClientConfiguration.builder());
  }

  private ApplicationContextRunner withSubclass(
      RedisStandaloneConfiguration configuration,
      LettuceClientConfiguration.LettuceClientConfigurationBuilder client) {
    return application.withBean(
        RedisConnectionFactory.class,
        () ->
            new LettuceConnectionFactory(configuration, client.clientResources(resources).build()) {
              @Override
              protected AbstractRedisClient createClient() {
                AbstractRedisClient created = super.createClient();
                assertThat(created).isNotNull();
                return created;
              }
            });
  }

  private static DataRedisConnectionDetails details(String host, int port) {
    return new DataRedisConnectionDetails() {
      @Override
      public Standalone getStandalone() {
        return Standalone.of(host, port);
      }
    };
  }

  @Test
  void lettuceSubclassUsesOwnConfigurationWithWarning(CapturedOutput output) {
    withSubclass(new RedisStandaloneConfiguration(server.host(), server.port()))
        .withPropertyValues("spring.data.redis.url=" + server.uri() + "/7")
        .run(context -> assertLocks(context, address() + ", database 0"));

    assertThat(output).containsOnlyOnce(ASSUMED).contains("overrides createClient");
  }

  @Test
  void jedisSubclassUsesOwnConfigurationWithWarning(CapturedOutput output) {
    application
        .withBean(
            RedisConnectionFactory.class,
            () ->
                new JedisConnectionFactory(
                    new RedisStandaloneConfiguration(server.host(), server.port())) {
                  @Override
                  protected Pool<Jedis> createRedisPool() {
                    Pool<Jedis> pool = super.createRedisPool();
                    pool.setMaxTotal(1);
                    return pool;
                  }
                })
        .run(context -> assertLocks(context, address()));

    assertThat(output).containsOnlyOnce(ASSUMED).contains("overrides createRedisPool");
  }

  @Test
  void subclassWithDefaultAddressUsesAddressFromProperties() {
    withSubclass(new RedisStandaloneConfiguration())
        .withPropertyValues("spring.data.redis.url=" + server.uri())
        .run(context -> assertLocks(context, address()));
  }

  @Test
  void subclassKeepsSettingsIfPropertiesConfirmDefaultAddress() {
    var configuration = new RedisStandaloneConfiguration();
    configuration.setDatabase(3);

    withSubclass(configuration)
        .withPropertyValues("spring.data.redis.host=localhost")
        .run(context -> assertLocks(context, "localhost:6379, database 3"));
  }

  @Test
  void subclassWithOnlyDefaultAddressFailsAtStartup() {
    withSubclass(new RedisStandaloneConfiguration())
        .run(context -> assertStartupFails(context, "overrides createClient"));
  }

  @Test
  void plainFactoryUsesDefaultAddressWithoutWarning(CapturedOutput output) {
    application.run(context -> assertLocks(context, "localhost:6379"));

    assertThat(output).doesNotContain(ASSUMED);
  }

  @Test
  void classProxyWithoutFieldsIsReadThroughItsGetters(CapturedOutput output) {
    var target = new LettuceConnectionFactory(server.host(), server.port());

    application
        .withBean(
            RedisConnectionFactory.class,
            () -> mock(LettuceConnectionFactory.class, delegatesTo(target)))
        .run(context -> assertLocks(context, address()));

    assertThat(output).containsOnlyOnce(ASSUMED).contains("configuration cannot be read");
  }

  @Test
  void unknownFactoryUsesPropertiesWithWarning(CapturedOutput output) {
    withUnknownFactory()
        .withPropertyValues(
            "spring.data.redis.host=" + server.host(),
            "spring.data.redis.port=" + server.port(),
            "spring.data.redis.database=3")
        .run(context -> assertLocks(context, address() + ", database 3"));

    assertThat(output).containsOnlyOnce(ASSUMED).contains("neither a Lettuce nor a Jedis");
  }

  @ParameterizedTest
  @ValueSource(strings = {"host=localhost", "port=6379", "url=redis://localhost:6379"})
  void unknownFactoryUsesDefaultAddressSetByProperty(String property) {
    withUnknownFactory()
        .withPropertyValues("spring.data.redis." + property)
        .run(context -> assertLocks(context, "localhost:6379"));
  }

  @Test
  void unknownFactoryUsesDefaultAddressSetByServiceConnection() {
    withUnknownFactory()
        .withBean(DataRedisConnectionDetails.class, () -> details("localhost", 6379))
        .run(context -> assertLocks(context, "localhost:6379"));
  }

  @Test
  void unknownFactoryWithoutAddressFailsAtStartup() {
    withUnknownFactory()
        .withPropertyValues("spring.data.redis.database=3", "spring.data.redis.timeout=1s")
        .run(context -> assertStartupFails(context, "neither a Lettuce nor a Jedis"));
  }

  @Test
  void proxyWithoutTargetAtStartupUsesProperties() {
    var requestScoped =
        new AbstractLazyCreationTargetSource() {
          @Override
          protected Object createObject() {
            throw new IllegalStateException("no request");
          }
        };

    application
        .withPropertyValues("spring.data.redis.url=" + server.uri())
        .withBean(
            RedisConnectionFactory.class,
            () -> ProxyFactory.getProxy(RedisConnectionFactory.class, requestScoped))
        .run(context -> assertLocks(context, address()));
  }

  @Test
  void invalidUrlIsReportedWithoutItsPassword(CapturedOutput output) {
    withUnknownFactory()
        .withPropertyValues("spring.data.redis.url=redis://app:my secret@cache.invalid:7000")
        .run(
            context -> {
              assertStartupFails(context, "connection details are invalid");
              assertThat(context).getFailure().rootCause().hasMessageNotContaining("secret");
            });

    assertThat(output).doesNotContain("secret");
  }

  @Test
  void redissUrlEnablesTlsForUnknownFactory() {
    assertStartsTls(withUnknownFactory(), "rediss");
  }

  @Test
  void subclassKeepsTlsWithAddressFromProperties() {
    assertStartsTls(
        withSubclass(
            new RedisStandaloneConfiguration(),
            LettuceClientConfiguration.builder().useSsl().and()),
        "redis");
  }

  private static void assertStartsTls(ApplicationContextRunner runner, String scheme) {
    try (Stranger stub = Stranger.silent()) {
      runner
          .withPropertyValues(
              "spring.data.redis.url=%s://:secret@%s:%d"
                  .formatted(scheme, stub.host(), stub.port()))
          .run(
              context -> {
                assertThat(context).hasNotFailed();
                await().atMost(TIMEOUT).until(() -> !stub.received().isEmpty());
                assertThat(stub.received()).startsWith("\u0016\u0003").doesNotContain("secret");
              });
    }
  }

  @Test
  void propertiesAreUsedWithoutFactory() {
    withoutFactory()
        .withPropertyValues("spring.data.redis.url=" + server.uri())
        .run(
            context -> {
              assertThat(context).doesNotHaveBean(RedisConnectionFactory.class);
              assertLocks(context, address());
            });
  }

  @Test
  void connectionDetailsAreUsedWithoutFactory() {
    withoutBoot
        .withBean(DataRedisConnectionDetails.class, () -> details(server.host(), server.port()))
        .run(context -> assertLocks(context, address()));
  }

  @Test
  void applicationWithoutFactoryOrAddressStartsWithoutLocker() {
    withoutFactory()
        .run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(ReactiveLocker.class));
  }

  @Test
  void factoryThatIsNotDefaultCandidateIsIgnored() {
    withoutBoot
        .withBean(
            RedisConnectionFactory.class,
            () -> mock(RedisConnectionFactory.class),
            definition -> ((AbstractBeanDefinition) definition).setDefaultCandidate(false))
        .run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(ReactiveLocker.class));
  }

  @Test
  void beanNamedFactoryIsChosenAmongSeveral() {
    withoutBoot
        .withBean("cache", RedisConnectionFactory.class, () -> mock(RedisConnectionFactory.class))
        .withBean(
            "factory",
            RedisConnectionFactory.class,
            () -> new LettuceConnectionFactory(server.host(), server.port()))
        .run(context -> assertLocks(context, address()));
  }

  @Test
  void factoryWithUnixSocketIsSupported(@TempDir Path folder) {
    assumeTrue(EpollProvider.isAvailable(), "Unix sockets need a native transport");
    String path = folder.resolve("redis.sock").toString();
    var socket = new RedisSocketConfiguration(path);
    socket.setDatabase(3);
    try (RedisServer local = RedisServer.builder().config("unixsocket", path).start()) {
      application
          .withBean(RedisConnectionFactory.class, () -> new LettuceConnectionFactory(socket))
          .run(
              context -> {
                assertLocksIn(local, context);
                assertThat(context.getBean(LockRedisClient.class).access())
                    .hasToString("Redis " + path + ", database 3, TLS off");
              });
    }
  }
}
