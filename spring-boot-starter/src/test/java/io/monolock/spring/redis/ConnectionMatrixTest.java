// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static io.monolock.spring.redis.SecuredRedis.PASSWORD;
import static io.monolock.spring.redis.SecuredRedis.SENTINEL_PASSWORD;
import static io.monolock.spring.redis.SecuredRedis.SENTINEL_USER;
import static io.monolock.spring.redis.SecuredRedis.USER;
import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.CredentialsProvider;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.redis.SecuredRedis.Topology;
import io.monolock.store.LockStore;
import io.monolock.test.Certificates;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.data.redis.autoconfigure.JedisClientConfigurationBuilderCustomizer;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import reactor.core.publisher.Mono;
import redis.clients.jedis.DefaultRedisCredentials;

/**
 * Each topology, client and way to configure them. The servers enforce credentials and TLS, and the
 * application must find the lock key through its own connection, which proves that address and
 * database agree.
 */
@Tag("thorough")
class ConnectionMatrixTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Map<Topology, SecuredRedis> STARTED = new EnumMap<>(Topology.class);

  enum Client {
    LETTUCE,
    JEDIS
  }

  enum Source {
    PROPERTIES,
    URL,
    CONNECTION_DETAILS,
    CONFIGURATION_BEAN,
    FACTORY_BEAN,
    PROXIED_FACTORY,
    WRAPPED_FACTORY,
    WRAPPED_FACTORY_WITH_CONNECTION_DETAILS,
    CREDENTIALS_PROVIDER,
    ASYNC_CREDENTIALS_PROVIDER
  }

  record Case(Topology topology, Client client, Source source) {

    boolean isPossibleInSpring() {

      // Jedis has no replica lists, and one credentials provider for both servers and Sentinels.
      return client == Client.LETTUCE
          || !(topology == Topology.REPLICA_LIST
              || source == Source.ASYNC_CREDENTIALS_PROVIDER
              || (topology == Topology.SENTINEL && source == Source.CREDENTIALS_PROVIDER));
    }

    boolean isQuick() {
      return topology == Topology.STANDALONE
          || source == Source.PROPERTIES
          || (source == Source.WRAPPED_FACTORY && client == Client.LETTUCE);
    }
  }

  private static Stream<Case> cases() {
    List<Case> all = new ArrayList<>();
    for (Topology topology : Topology.values()) {
      for (Client client : Client.values()) {
        for (Source source : Source.values()) {
          all.add(new Case(topology, client, source));
        }
      }
    }
    return all.stream().filter(Case::isPossibleInSpring);
  }

  static Stream<Case> quickCases() {
    return cases().filter(Case::isQuick);
  }

  static Stream<Case> remainingCases() {
    return cases().filter(each -> !each.isQuick());
  }

  @AfterAll
  static void stopServers() {
    STARTED.values().forEach(redis -> redis.stop().run());
    STARTED.clear();
  }

  @ParameterizedTest
  @MethodSource("quickCases")
  void locksUseApplicationConnectionSettings(Case given) {
    SecuredRedis redis = STARTED.computeIfAbsent(given.topology(), SecuredRedis::start);
    application(given, redis)
        .run(
            context -> {
              String key = given.client() + ":" + given.source();
              StringRedisTemplate application =
                  new StringRedisTemplate(context.getBean(RedisConnectionFactory.class));

              Lock lock =
                  context.getBean(ReactiveLocker.class).acquire(key, TIMEOUT).block(TIMEOUT);

              assertThat(application.opsForValue().get(key))
                  .isEqualTo(lock.token() + lock.metadata());
              assertThat(context.getBean(LockStore.class).health().block(TIMEOUT).topology())
                  .isEqualTo(
                      switch (given.topology()) {
                        case STANDALONE -> "standalone";
                        case REPLICA_LIST -> "primary and replicas";
                        case SENTINEL -> "sentinel";
                        case CLUSTER -> "cluster";
                      });
              assertThat(context.getBean(LockRedisClient.class).access().toString())
                  .contains(redis.addresses())
                  .doesNotContain("secret");
            });
  }

  @ParameterizedTest
  @MethodSource("remainingCases")
  void locksUseApplicationConnectionSettingsInRemainingCases(Case given) {
    locksUseApplicationConnectionSettings(given);
  }

  @SuppressWarnings("deprecation") // Spring Boot 3.5 has no replacement
  private static ApplicationContextRunner application(Case given, SecuredRedis redis) {
    ApplicationContextRunner base =
        new ApplicationContextRunner()
            .withConfiguration(
                AutoConfigurations.of(
                    MonolockAutoConfiguration.class,
                    SslAutoConfiguration.class,
                    DataRedisAutoConfiguration.class))
            .withPropertyValues(
                "monolock.command-timeout=30s",
                "spring.ssl.bundle.pem.redis.truststore.certificate=file:"
                    + Certificates.ofServers().authority())
            .withPropertyValues(springData("client-type=" + given.client(), "timeout=30s"));
    ApplicationContextRunner withTls =
        redis.tls() ? base.withPropertyValues(springData("ssl.bundle=redis")) : base;
    ApplicationContextRunner withAddress =
        withTls.withPropertyValues(springData(redis.addressProperties()));
    ApplicationContextRunner withSentinelAuth =
        given.topology() == Topology.SENTINEL
            ? withAddress.withPropertyValues(
                springData(
                    "sentinel.username=" + SENTINEL_USER, "sentinel.password=" + SENTINEL_PASSWORD))
            : withAddress;
    // The other sources override these properties, and so must the locks.
    ApplicationContextRunner withWrongProperties =
        withAddress.withPropertyValues(springData("database=7", "password=wrong"));
    return switch (given.source()) {
      case PROPERTIES ->
          withSentinelAuth.withPropertyValues(
              springData("username=" + USER, "password=" + PASSWORD));
      case URL ->
          withSentinelAuth.withPropertyValues(springData("url=" + redis.url(), "database=7"));
      case CONNECTION_DETAILS ->
          base.withBean(DataRedisConnectionDetails.class, redis::connectionDetails);
      case CONFIGURATION_BEAN ->
          withWrongProperties.withInitializer(
              context ->
                  context.getBeanFactory().registerSingleton("servers", redis.configuration()));
      case FACTORY_BEAN ->
          withWrongProperties.withBean(
              RedisConnectionFactory.class, () -> factory(given.client(), redis));
      case PROXIED_FACTORY ->
          withWrongProperties.withBean(
              RedisConnectionFactory.class,
              () ->
                  (RedisConnectionFactory)
                      new ProxyFactory(factory(given.client(), redis)).getProxy());
      case WRAPPED_FACTORY ->
          withSentinelAuth
              .withPropertyValues(springData("username=" + USER, "password=" + PASSWORD))
              .withBean(FactoryWrapper.class);
      case WRAPPED_FACTORY_WITH_CONNECTION_DETAILS ->
          base.withBean(DataRedisConnectionDetails.class, redis::connectionDetails)
              .withBean(FactoryWrapper.class);
      case ASYNC_CREDENTIALS_PROVIDER ->
          withWrongProperties.withBean(
              LettuceClientConfigurationBuilderCustomizer.class,
              () -> builder -> builder.redisCredentialsProviderFactory(new AsyncVault()));
      case CREDENTIALS_PROVIDER ->
          withWrongProperties
              .withBean(
                  LettuceClientConfigurationBuilderCustomizer.class,
                  () -> builder -> builder.redisCredentialsProviderFactory(new Vault()))
              .withBean(
                  JedisClientConfigurationBuilderCustomizer.class,
                  () ->
                      builder ->
                          builder.customize(
                              jedis ->
                                  jedis.credentialsProvider(
                                      () -> new DefaultRedisCredentials(USER, PASSWORD))));
    };
  }

  private static String[] springData(String... properties) {
    return Stream.of(properties).map("spring.data.redis."::concat).toArray(String[]::new);
  }

  private static RedisConnectionFactory factory(Client client, SecuredRedis redis) {
    return client == Client.LETTUCE ? lettuce(redis) : jedis(redis);
  }

  private static RedisConnectionFactory lettuce(SecuredRedis redis) {
    var client = LettuceClientConfiguration.builder();
    if (redis.tls()) {
      client
          .useSsl()
          .and()
          .clientOptions(
              ClientOptions.builder()
                  .sslOptions(Tls.builder(SecuredRedis.bundle()).build())
                  .build());
    }
    // The constructor for any RedisConfiguration, which a factory created from a URI also uses.
    return new LettuceConnectionFactory(redis.configuration(), client.build());
  }

  private static RedisConnectionFactory jedis(SecuredRedis redis) {
    var client = JedisClientConfiguration.builder().readTimeout(TIMEOUT);
    if (redis.tls()) {
      client.useSsl().sslSocketFactory(SecuredRedis.bundle().createSslContext().getSocketFactory());
    }
    RedisConfiguration servers = redis.configuration();
    if (servers instanceof RedisClusterConfiguration cluster) {
      return new JedisConnectionFactory(cluster, client.build());
    }
    return servers instanceof RedisSentinelConfiguration sentinels
        ? new JedisConnectionFactory(sentinels, client.build())
        : new JedisConnectionFactory((RedisStandaloneConfiguration) servers, client.build());
  }

  /** Hides Spring Boot's factory behind its interfaces, as a tracing library does. */
  static final class FactoryWrapper implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (!(bean instanceof RedisConnectionFactory)) {
        return bean;
      }
      ProxyFactory proxy = new ProxyFactory(bean);
      proxy.setOpaque(true);
      return proxy.getProxy();
    }
  }

  /**
   * Uses the current API. It answers at once, or the application's client would block an event
   * loop.
   */
  @SuppressWarnings("deprecation") // Spring Data Redis accepts only the adapted type
  private static final class AsyncVault implements RedisCredentialsProviderFactory {
    @Override
    public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration servers) {
      return RedisCredentialsProvider.adapt(provider(USER, PASSWORD));
    }

    @Override
    public RedisCredentialsProvider createSentinelCredentialsProvider(
        RedisSentinelConfiguration sentinels) {
      return RedisCredentialsProvider.adapt(provider(SENTINEL_USER, SENTINEL_PASSWORD));
    }

    private static CredentialsProvider provider(String user, String password) {
      return () -> CompletableFuture.completedFuture(RedisCredentials.just(user, password));
    }
  }

  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  private static final class Vault implements RedisCredentialsProviderFactory {
    @Override
    public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration servers) {
      return () -> Mono.just(RedisCredentials.just(USER, PASSWORD));
    }

    @Override
    public RedisCredentialsProvider createSentinelCredentialsProvider(
        RedisSentinelConfiguration sentinels) {
      return () -> Mono.just(RedisCredentials.just(SENTINEL_USER, SENTINEL_PASSWORD));
    }
  }
}
