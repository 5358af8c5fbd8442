// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static io.monolock.spring.redis.SecuredRedis.PASSWORD;
import static io.monolock.spring.redis.SecuredRedis.SENTINEL_PASSWORD;
import static io.monolock.spring.redis.SecuredRedis.SENTINEL_USER;
import static io.monolock.spring.redis.SecuredRedis.USER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.resource.ClientResources;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.test.Certificates;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.TargetSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.target.HotSwappableTargetSource;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleRegistry;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cloud.autoconfigure.ConfigurationPropertiesRebinderAutoConfiguration;
import org.springframework.cloud.autoconfigure.RefreshAutoConfiguration;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.core.env.MapPropertySource;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import reactor.core.publisher.Mono;

/** Connection settings that change after the locker was created. */
@ExtendWith(OutputCaptureExtension.class)
@Tag("thorough")
class SettingsRenewalTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final String UNAPPLIED_CHANGE_WARNING = "Locks stay in";

  private final Map<String, Object> properties = new ConcurrentHashMap<>();
  private final List<Runnable> cleanUp = new ArrayList<>();
  private final RedisServer server = start(RedisServer.builder());
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  MonolockAutoConfiguration.class,
                  SslAutoConfiguration.class,
                  DataRedisAutoConfiguration.class,
                  RefreshAutoConfiguration.class,
                  ConfigurationPropertiesRebinderAutoConfiguration.class))
          .withInitializer(
              context ->
                  context
                      .getEnvironment()
                      .getPropertySources()
                      .addFirst(new MapPropertySource("changing", properties)));

  private volatile RedisStandaloneConfiguration configured = settings(server, PASSWORD);

  enum Source {
    OWN_URL,
    LETTUCE_PROPERTIES,
    JEDIS_PROPERTIES,
    WRAPPED_FACTORY,
    CONNECTION_DETAILS,
    REFRESH_SCOPE,
    REFRESH_SCOPE_WITHOUT_PROXY,
    SWAPPED_TARGET,
    REPLACED_SINGLETON,
    RESTARTED_LETTUCE,
    RESTARTED_JEDIS,
    CREDENTIALS_PROVIDER
  }

  /** An application, and the action that makes it use the configured settings. */
  private record Setup(
      ApplicationContextRunner runner, Consumer<ConfigurableApplicationContext> update) {}

  @AfterEach
  void stopServers() {
    cleanUp.forEach(Runnable::run);
  }

  @ParameterizedTest
  @EnumSource
  void passwordIsRenewedUntilAddressChanges(Source source, CapturedOutput output) {
    RedisServer next = start(RedisServer.builder());
    Setup setup = setup(source);
    setup
        .runner()
        .run(
            context -> {
              awaitLock(context);
              configured = settings(server, "renewed-secret");
              setup.update().accept(context.getSourceApplicationContext());
              requirePassword(server, USER, "renewed-secret");
              awaitLock(context);
              assertThat(output).doesNotContain(UNAPPLIED_CHANGE_WARNING, "route");

              requirePassword(next, USER, "next-secret");
              configured = settings(next, "next-secret");
              setup.update().accept(context.getSourceApplicationContext());
              awaitOutput(output, "changed to Redis " + next.host() + ":" + next.port());
              server.command("ACL", "LOG", "RESET");
              server.command("CLIENT", "KILL", "USER", USER);

              assertThat(server.commandAsLong("EXISTS", awaitLock(context))).isOne();
              assertThat((List<?>) server.command("ACL", "LOG")).as("rejected logins").isEmpty();
              assertThat(output)
                  .containsOnlyOnce(UNAPPLIED_CHANGE_WARNING)
                  .doesNotContain("secret");
            });
  }

  @ParameterizedTest
  @CsvSource({
    "SENTINEL,lettuce",
    "SENTINEL,jedis",
    "CLUSTER,lettuce",
    "CLUSTER,jedis",
    "REPLICA_LIST,lettuce"
  })
  void passwordsAreRenewedInEveryTopology(
      SecuredRedis.Topology topology, String client, CapturedOutput output) {
    SecuredRedis redis = SecuredRedis.start(topology);
    cleanUp.add(redis.stop());
    boolean hasSentinels = topology == SecuredRedis.Topology.SENTINEL;
    setSpringData(redis.addressProperties());
    setSpringData(
        "client-type=" + client, "username=" + USER, "password=" + PASSWORD, "timeout=30s");
    if (hasSentinels) {
      setSpringData("sentinel.username=" + SENTINEL_USER, "sentinel.password=" + SENTINEL_PASSWORD);
    }
    if (redis.tls()) {
      setSpringData("ssl.bundle=redis");
      trustServerCertificates();
    }
    application.run(
        context -> {
          awaitLock(context);
          setSpringData("password=renewed");
          if (hasSentinels) {
            setSpringData(
                "sentinel.password=discovered", "sentinel.nodes=" + redis.addresses().get(0));
            redis.seeds().forEach(node -> requirePassword(node, SENTINEL_USER, "discovered"));
          }
          refresh(context.getSourceApplicationContext());
          redis.servers().forEach(node -> requirePassword(node, USER, "renewed"));

          awaitLock(context);
          if (hasSentinels) {
            await()
                .atMost(TIMEOUT)
                .until(
                    () ->
                        redis
                            .seeds()
                            .get(0)
                            .commandAsString("CLIENT", "LIST")
                            .contains("user=" + SENTINEL_USER));
          }
          assertThat(output).doesNotContain(UNAPPLIED_CHANGE_WARNING);
        });
  }

  @ParameterizedTest
  @CsvSource({"monolock.redis,lettuce", "spring.data.redis,lettuce", "spring.data.redis,jedis"})
  void reloadedBundleAppliesToNewConnections(String prefix, String client, CapturedOutput output) {
    properties.put(prefix + ".url", start(RedisServer.builder().mutualTls()).uri());
    properties.put(prefix + ".ssl.bundle", "redis");
    setSpringData("client-type=" + client);
    assertLocksOnceBundleHasClientCertificate(output);
  }

  @Test
  void reloadedBundleAppliesToCluster(CapturedOutput output) {
    RedisCluster cluster = RedisCluster.start(RedisServer.builder().mutualTls());
    cleanUp.add(cluster::close);
    ServerNode seed = cluster.nodes().get(0);
    setSpringData("cluster.nodes=" + seed.host() + ":" + seed.port(), "ssl.bundle=redis");
    assertLocksOnceBundleHasClientCertificate(output);
  }

  private void assertLocksOnceBundleHasClientCertificate(CapturedOutput output) {
    Certificates files = Certificates.ofServers();
    var stores =
        new PemSslStoreBundle(
            PemSslStoreDetails.forCertificate("file:" + files.client())
                .withPrivateKey("file:" + files.clientKey()),
            PemSslStoreDetails.forCertificate("file:" + files.authority()));
    trustServerCertificates();
    application.run(
        context -> {
          awaitOutput(output, "Redis is not available for locks yet");
          context.getBean(SslBundleRegistry.class).updateBundle("redis", SslBundle.of(stores));
          awaitLock(context);
        });
  }

  @Test
  void newlyAddedPasswordIsUsedWithoutRefreshEvent() {
    properties.put("monolock.redis.url", server.uri());
    application.run(
        context -> {
          awaitLock(context);
          properties.put("monolock.redis.url", url(configured));
          requirePassword(server, "default", "unknown");
          awaitLock(context);
        });
  }

  @Test
  void newlyAddedPasswordIsNotSentToUnlistedPrimary() {
    RedisServer primary = start(RedisServer.builder());
    server.command("REPLICAOF", primary.host(), "" + primary.port());
    properties.put("monolock.redis.url", server.uri());
    application.run(
        context -> {
          awaitLock(context);
          properties.put("monolock.redis.url", url(configured));
          primary.command("CLIENT", "KILL", "TYPE", "normal");
          awaitLock(context);
          assertThat(primary.commandAsString("CLIENT", "LIST")).doesNotContain("user=" + USER);
        });
  }

  @ParameterizedTest
  @CsvSource({
    "spring.data.redis.database, 3, database 3",
    "spring.data.redis.ssl.enabled, true, TLS on",
    "monolock.key-prefix, new:, monolock.key-prefix changed",
    "monolock.redis.url, redis://cache.invalid, changed to Redis cache.invalid",
    "spring.data.redis.url, redis://:my secret@cache.invalid, cannot be read"
  })
  void changeThatCannotBeAppliedIsReportedOnce(
      String name, String value, String warning, CapturedOutput output) {
    setSpringData("host=" + server.host(), "port=" + server.port());
    application.run(
        context -> {
          properties.put(name, value);
          refresh(context.getSourceApplicationContext());
          awaitOutput(output, warning);
          server.command("CLIENT", "KILL", "TYPE", "normal");

          assertThat(server.commandAsLong("EXISTS", awaitLock(context))).isOne();
          assertThat(output).containsOnlyOnce(UNAPPLIED_CHANGE_WARNING).doesNotContain("secret");
        });
  }

  @Test
  void propertiesDoNotReplacePasswordSetOnFactory() {
    setSpringData("url=" + url(settings(server, "unused")));
    application
        .withBean(RedisConnectionFactory.class, this::lettuce)
        .run(
            context -> {
              awaitLock(context);
              setSpringData("url=" + url(settings(server, "still-unused")));
              refresh(context.getSourceApplicationContext());
              server.command("CLIENT", "KILL", "USER", USER);
              awaitLock(context);
            });
  }

  @ParameterizedTest
  @ValueSource(strings = {"spring.data.redis.url", "monolock.redis.url"})
  void credentialsProviderIsUsedWhileItsFactoryKeepsAddress(
      String property, CapturedOutput output) {
    setSpringData("url=" + server.uri());
    application
        .withBean(
            LettuceClientConfigurationBuilderCustomizer.class,
            () -> builder -> builder.redisCredentialsProviderFactory(new Vault()))
        .run(
            context -> {
              awaitLock(context);
              properties.put(property, "redis://cache.invalid:7000");
              refresh(context.getSourceApplicationContext());
              awaitOutput(output, UNAPPLIED_CHANGE_WARNING);
              configured = settings(server, "renewed");
              requirePassword(server, USER, "renewed");
              awaitLock(context);
            });
  }

  @Test
  void passwordOfStoppedFactoryIsNotUsed() {
    application
        .withBean(RedisConnectionFactory.class, this::lettuce)
        .run(
            context -> {
              awaitLock(context);
              context.getBean(LettuceConnectionFactory.class).stop();
              configured.setPassword("for-the-next-server");
              server.command("CLIENT", "KILL", "USER", USER);
              awaitLock(context);
            });
  }

  @Test
  void lockingSurvivesShutdownOfReplacedFactoryResources() {
    ClientResources resources = ClientResources.create();
    var target =
        new HotSwappableTargetSource(
            new LettuceConnectionFactory(
                configured,
                LettuceClientConfiguration.builder().clientResources(resources).build()));
    withProxy(target)
        .run(
            context -> {
              awaitLock(context);
              target.swap(lettuce());
              resources.shutdown(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
              awaitLock(context);
            });
  }

  @Test
  void blockedSettingsSourceDoesNotPreventReconnect() {
    var nextTarget = new AtomicReference<>(CompletableFuture.completedFuture(lettuce()));
    var target =
        new HotSwappableTargetSource(lettuce()) {
          @Override
          public synchronized Object getTarget() {
            return nextTarget.get().join();
          }
        };
    withProxy(target)
        .run(
            context -> {
              awaitLock(context);
              nextTarget.set(new CompletableFuture<>());
              try {
                server.command("CLIENT", "KILL", "USER", USER);
                awaitLock(context);
              } finally {
                nextTarget.get().complete(lettuce());
              }
            });
  }

  @Test
  void prototypeFactoryIsReportedAndNotCreatedAgain(CapturedOutput output) {
    AtomicInteger created = new AtomicInteger();
    application
        .withBean(
            RedisConnectionFactory.class,
            () -> {
              created.incrementAndGet();
              LettuceConnectionFactory factory = lettuce();
              factory.setEarlyStartup(false);
              return factory;
            },
            definition -> definition.setScope("prototype"))
        .run(
            context -> {
              awaitLock(context);
              created.set(0);
              server.command("CLIENT", "KILL", "USER", USER);
              awaitLock(context);

              assertThat(created).hasValue(0);
              assertThat(output).containsOnlyOnce("scope 'prototype' may route");
            });
  }

  @Test
  void routingSubclassIsReported(CapturedOutput output) {
    var routing =
        new LettuceConnectionFactory(configured) {
          @Override
          public RedisConnection getConnection() {
            throw new IllegalStateException("no tenant");
          }
        };
    application
        .withBean(RedisConnectionFactory.class, () -> routing)
        .run(context -> awaitLock(context));

    assertThat(output).containsOnlyOnce("overrides getConnection");
  }

  private Setup setup(Source source) {
    return switch (source) {
      case OWN_URL -> withUrl("monolock.redis.url", application);
      case LETTUCE_PROPERTIES -> withUrl("spring.data.redis.url", application);
      case JEDIS_PROPERTIES ->
          withUrl(
              "spring.data.redis.url",
              application.withPropertyValues("spring.data.redis.client-type=jedis"));
      case WRAPPED_FACTORY ->
          withUrl(
              "spring.data.redis.url",
              application.withBean(ConnectionMatrixTest.FactoryWrapper.class));
      case CONNECTION_DETAILS ->
          new Setup(
              application.withBean(DataRedisConnectionDetails.class, Details::new),
              SettingsRenewalTest::refresh);
      case REFRESH_SCOPE ->
          new Setup(
              application
                  .withBean(Supplier.class, () -> this::lettuce)
                  .withUserConfiguration(ScopedFactory.class),
              SettingsRenewalTest::refresh);
      case REFRESH_SCOPE_WITHOUT_PROXY ->
          new Setup(
              application.withBean(
                  RedisConnectionFactory.class,
                  this::lettuce,
                  definition -> definition.setScope("refresh")),
              SettingsRenewalTest::refresh);
      case SWAPPED_TARGET -> swapping(this::lettuce);
      case REPLACED_SINGLETON ->
          new Setup(
              application.withBean("cache", RedisConnectionFactory.class, this::lettuce),
              context -> {
                var beans = (DefaultListableBeanFactory) context.getBeanFactory();
                beans.destroySingleton("cache");
                beans.registerSingleton("cache", lettuce());
              });
      case RESTARTED_LETTUCE -> restarting(lettuce());
      case RESTARTED_JEDIS -> restarting(new JedisConnectionFactory(configured));
      case CREDENTIALS_PROVIDER ->
          swapping(
              () ->
                  new LettuceConnectionFactory(
                      configured,
                      LettuceClientConfiguration.builder()
                          .redisCredentialsProviderFactory(new Vault())
                          .build()));
    };
  }

  private Setup withUrl(String property, ApplicationContextRunner runner) {
    properties.put(property, url(configured));
    return new Setup(
        runner,
        context -> {
          properties.put(property, url(configured));
          refresh(context);
        });
  }

  private Setup swapping(Supplier<RedisConnectionFactory> factory) {
    var target = new HotSwappableTargetSource(factory.get());
    return new Setup(withProxy(target), context -> target.swap(factory.get()));
  }

  private <F extends RedisConnectionFactory & Lifecycle> Setup restarting(F factory) {
    RedisStandaloneConfiguration factoryConfiguration = configured;
    return new Setup(
        application.withBean(RedisConnectionFactory.class, () -> factory),
        context -> {
          factory.stop();
          factoryConfiguration.setPassword(configured.getPassword());
          factoryConfiguration.setPort(configured.getPort());
          factory.start();
        });
  }

  private ApplicationContextRunner withProxy(TargetSource target) {
    return application.withBean(
        RedisConnectionFactory.class,
        () -> ProxyFactory.getProxy(RedisConnectionFactory.class, target));
  }

  private LettuceConnectionFactory lettuce() {
    return new LettuceConnectionFactory(configured);
  }

  private RedisServer start(RedisServer.Builder builder) {
    RedisServer started = builder.start();
    cleanUp.add(started::close);
    started.command("ACL", "SETUSER", USER, "on", ">" + PASSWORD, "~*", "&*", "+@all");
    return started;
  }

  private void setSpringData(String... assignments) {
    for (String assignment : assignments) {
      String[] parts = assignment.split("=", 2);
      properties.put("spring.data.redis." + parts[0], parts[1]);
    }
  }

  private void trustServerCertificates() {
    properties.put(
        "spring.ssl.bundle.pem.redis.truststore.certificate",
        "file:" + Certificates.ofServers().authority());
  }

  private static RedisStandaloneConfiguration settings(RedisServer server, String password) {
    var settings = new RedisStandaloneConfiguration(server.host(), server.port());
    settings.setUsername(USER);
    settings.setPassword(password);
    return settings;
  }

  private static String url(RedisStandaloneConfiguration settings) {
    return "redis://%s:%s@%s:%d"
        .formatted(
            USER,
            new String(settings.getPassword().get()),
            settings.getHostName(),
            settings.getPort());
  }

  private static void requirePassword(RedisServer server, String user, String password) {
    server.command("ACL", "SETUSER", user, "resetpass", ">" + password);
    server.command("CLIENT", "KILL", "USER", user);
  }

  /** Does what Spring Cloud's refresh endpoint does after it has updated the environment. */
  private static void refresh(ConfigurableApplicationContext context) {
    context.publishEvent(new EnvironmentChangeEvent(context, Set.of()));
    context.getBean(RefreshScope.class).refreshAll();
  }

  /** Acquires a lock, retrying after store errors, and returns its key. */
  private static String awaitLock(ApplicationContext context) {
    ReactiveLocker locker = context.getBean(ReactiveLocker.class);
    return await()
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .ignoreException(LockStoreException.class)
        .until(
            () -> {
              String key = UUID.randomUUID().toString();
              return locker.acquire(key, TIMEOUT).thenReturn(key).block(TIMEOUT);
            },
            Objects::nonNull);
  }

  private static void awaitOutput(CapturedOutput output, String text) {
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(output).contains(text));
  }

  static class ScopedFactory {
    @Bean
    @Scope(scopeName = "refresh", proxyMode = ScopedProxyMode.TARGET_CLASS)
    LettuceConnectionFactory cache(Supplier<LettuceConnectionFactory> factories) {
      return factories.get();
    }
  }

  private final class Details implements DataRedisConnectionDetails {
    @Override
    public String getUsername() {
      return USER;
    }

    @Override
    public String getPassword() {
      return new String(configured.getPassword().get());
    }

    @Override
    public Standalone getStandalone() {
      return Standalone.of(configured.getHostName(), configured.getPort());
    }
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  private final class Vault implements RedisCredentialsProviderFactory {
    @Override
    public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration servers) {
      return () -> Mono.just(RedisCredentials.just(USER, configured.getPassword().get()));
    }
  }
}
