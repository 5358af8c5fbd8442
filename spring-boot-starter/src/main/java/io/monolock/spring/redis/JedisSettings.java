// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static java.util.Objects.requireNonNull;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.StaticCredentialsProvider;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConverters;
import org.springframework.util.ClassUtils;
import reactor.core.publisher.Mono;
import redis.clients.jedis.JedisClientConfig;

/** Translates the effective settings of a {@link JedisConnectionFactory} to Lettuce. */
final class JedisSettings {

  private final JedisConnectionFactory factory;
  private final JedisClientConfig config;
  private final @Nullable SslBundle bundle;

  /** Takes the SSL bundle separately because Jedis keeps only an opaque socket factory. */
  JedisSettings(JedisConnectionFactory factory, @Nullable SslBundle bundle) {
    Reflection.requireNotOverridden(
        factory,
        JedisConnectionFactory.class,
        "createRedisPool",
        "createRedisSentinelPool",
        "createCluster",
        "createRedisClient",
        "createRedisSentinelClient",
        "createRedisClusterClient");
    this.factory = factory;
    // Unlike the public configuration, this includes the effect of customizers.
    this.config =
        Reflection.field(
            factory, JedisConnectionFactory.class, "clientConfig", JedisClientConfig.class);
    this.bundle = bundle;
  }

  RedisAccess access() {
    rejectUntranslatableSettings();
    RedisClusterConfiguration cluster = factory.getClusterConfiguration();
    if (cluster != null) {
      return RedisAccess.toCluster(
          Uris.of(cluster.getClusterNodes(), this::server),
          options(),
          cluster.getMaxRedirects(),
          null);
    }
    RedisSentinelConfiguration sentinels = factory.getSentinelConfiguration();
    RedisURI uri =
        sentinels != null ? sentinels(sentinels) : server(factory.getHostName(), factory.getPort());
    return RedisAccess.toPrimary(List.of(uri), options(), null);
  }

  private void rejectUntranslatableSettings() {
    rejectIf(config.getHostAndPortMapper() != null, "a HostAndPortMapper");
    rejectIf(config.getHostnameVerifier() != null, "a HostnameVerifier");
    rejectIf(config.getSslOptions() != null, "SslOptions");
    rejectIf(config.getAuthXManager() != null, "an AuthXManager");
    rejectIf(
        config.getSslSocketFactory() != null && bundle == null,
        "an SSLSocketFactory without spring.data.redis.ssl.bundle");
    rejectIf(hasClientCustomizer(), "a JedisClientBuilderCustomizer");
  }

  /** Newer Spring Data Redis versions have a customizer that can replace any setting. */
  private boolean hasClientCustomizer() {
    String getter = "getClientCustomizer";
    return ClassUtils.hasMethod(JedisClientConfiguration.class, getter)
        && Reflection.call(factory.getClientConfiguration(), JedisClientConfiguration.class, getter)
            instanceof Optional<?> customizer
        && customizer.isPresent();
  }

  private static void rejectIf(boolean used, String setting) {
    if (used) {
      throw RedisAccess.unsupported("Jedis uses " + setting + ", which Lettuce cannot reuse");
    }
  }

  private RedisURI server(String host, int port) {
    return apply(config, RedisURI.create(host, port));
  }

  private RedisURI sentinels(RedisSentinelConfiguration sentinels) {
    Object sentinelConfig =
        requireNonNull(
            Reflection.call(
                factory, JedisConnectionFactory.class, "createSentinelClientConfig", sentinels));
    RedisURI uri = apply(config, LettuceConverters.sentinelConfigurationToRedisURI(sentinels));
    uri.getSentinels().forEach(node -> apply((JedisClientConfig) sentinelConfig, node));
    return uri;
  }

  private RedisURI apply(JedisClientConfig settings, RedisURI uri) {
    uri.setDatabase(settings.getDatabase());
    uri.setSsl(settings.isSsl());
    if (settings.getClientName() != null) {
      uri.setClientName(settings.getClientName());
    }
    if (factory.getClientConfiguration().getCustomizer().isPresent()) {
      // A custom provider may rotate its credentials. It is called synchronously, because Lettuce 7
      // blocks its event loop on an asynchronous provider anyway.
      uri.setCredentialsProvider(() -> Mono.fromSupplier(() -> credentials(settings)));
    } else {
      uri.setCredentialsProvider(new StaticCredentialsProvider(credentials(settings)));
    }
    return uri;
  }

  private static RedisCredentials credentials(JedisClientConfig settings) {
    var supplier = settings.getCredentialsProvider();
    if (!(supplier instanceof redis.clients.jedis.RedisCredentialsProvider provider)) {
      return copy(supplier.get());
    }
    try {
      provider.prepare();
      return copy(provider.get());
    } finally {
      provider.cleanUp();
    }
  }

  /** Jedis does not authenticate without a password, even if it has a username. */
  private static RedisCredentials copy(redis.clients.jedis.@Nullable RedisCredentials login) {
    return login == null || login.getPassword() == null
        ? RedisCredentials.just(null, (char[]) null)
        : RedisCredentials.just(login.getUser(), login.getPassword().clone());
  }

  private ClientOptions options() {
    SslOptions.Builder tls =
        bundle != null && config.getSslSocketFactory() != null
            ? Tls.builder(bundle)
            : SslOptions.builder();
    SSLParameters parameters = config.getSslParameters();
    if (parameters != null) {
      Tls.restrict(tls, parameters.getCipherSuites(), parameters.getProtocols());
    }
    SocketOptions.Builder socket = SocketOptions.builder();
    if (config.getConnectionTimeoutMillis() > 0) {
      socket.connectTimeout(Duration.ofMillis(config.getConnectionTimeoutMillis()));
    }
    return ClientOptions.builder().sslOptions(tls.build()).socketOptions(socket.build()).build();
  }
}
