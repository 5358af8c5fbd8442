// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.SslVerifyMode;
import io.lettuce.core.resource.SocketAddressResolver;
import java.lang.reflect.Method;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithAuthentication;
import org.springframework.data.redis.connection.RedisPassword;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConverters;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.HostAndPortMapper;
import redis.clients.jedis.JedisClientConfig;

/** Translates the effective settings of a {@link JedisConnectionFactory} to Lettuce. */
@SuppressWarnings("deprecation") // Spring Boot 3.5 has no replacement
final class JedisSettings implements FactorySettings {

  private final Warnings warnings;
  private final JedisConnectionFactory factory;
  private final JedisClientConfiguration client;
  private final JedisClientConfig config;
  private final Jedis6Settings jedis6;
  private final @Nullable SslBundle bundle;
  private final SslVerifyMode verifyMode;
  private final boolean sharesAuthXManager;

  /** Takes the SSL bundle from Spring Boot because Jedis keeps only an opaque socket factory. */
  JedisSettings(JedisConnectionFactory factory, BootSettings boot, Warnings warnings) {
    this.warnings = warnings;
    this.factory = factory;
    this.client = factory.getClientConfiguration();
    this.bundle = boot.sslBundle();
    this.verifyMode = boot.verifyMode();
    this.config = serverConfig();
    this.jedis6 = Jedis6Settings.of(config);
    // A manager that the customizer creates on each call is never started, so it has no token.
    this.sharesAuthXManager =
        jedis6.authXManager() != null
            && jedis6.authXManager().equals(Jedis6Settings.of(serverConfig()).authXManager());
  }

  /** Returns a value that changes when the factory or its mutable configuration is modified. */
  static List<?> state(JedisConnectionFactory factory) {
    return Arrays.asList(
        factory.getHostName(),
        factory.getPort(),
        factory.getDatabase(),
        factory.getPassword(),
        factory.isUseSsl(),
        Objects.hash(
            factory.getStandaloneConfiguration(),
            factory.getSentinelConfiguration(),
            factory.getClusterConfiguration()));
  }

  private JedisClientConfig serverConfig() {
    WithAuthentication login =
        Stream.<@Nullable WithAuthentication>of(
                factory.getClusterConfiguration(),
                factory.getSentinelConfiguration(),
                factory.getStandaloneConfiguration())
            .filter(Objects::nonNull)
            .findFirst()
            .orElseThrow();
    return customizedConfig(factory.getDatabase(), login.getUsername(), login.getPassword());
  }

  /** Builds the configuration as the factory does, because the factory has no getter for it. */
  private JedisClientConfig customizedConfig(
      int database, @Nullable String username, RedisPassword password) {
    DefaultJedisClientConfig.Builder builder =
        DefaultJedisClientConfig.builder()
            .database(database)
            .connectionTimeoutMillis(Math.toIntExact(client.getConnectTimeout().toMillis()));
    client.getClientName().ifPresent(builder::clientName);
    if (StringUtils.hasLength(username)) {
      builder.user(username);
    }
    password.toOptional().map(String::new).ifPresent(builder::password);
    if (factory.isUseSsl()) {
      builder.ssl(true);
      client.getSslSocketFactory().ifPresent(builder::sslSocketFactory);
      client.getHostnameVerifier().ifPresent(builder::hostnameVerifier);
      client.getSslParameters().ifPresent(builder::sslParameters);
    }
    client.getCustomizer().ifPresent(customizer -> customizer.customize(builder));
    return builder.build();
  }

  @Override
  public @Nullable String uncertainty() {
    if (hasClientCustomizer()) {
      return "a JedisClientBuilderCustomizer can replace any setting";
    }
    return FactorySettings.findOverride(
        factory,
        JedisConnectionFactory.class,
        "createRedisPool",
        "createRedisSentinelPool",
        "createCluster",
        "createRedisClient",
        "createRedisSentinelClient",
        "createRedisClusterClient");
  }

  /** Only newer versions of Spring Data Redis have this public getter. */
  private boolean hasClientCustomizer() {
    Method getter =
        ClassUtils.getMethodIfAvailable(JedisClientConfiguration.class, "getClientCustomizer");
    return getter != null
        && ReflectionUtils.invokeMethod(getter, client) instanceof Optional<?> customizer
        && customizer.isPresent();
  }

  @Override
  public RedisAccess access() {
    warnAboutReplacedSettings();
    HostAndPortMapper mapper = config.getHostAndPortMapper();
    return mapper == null ? unmappedAccess() : unmappedAccess().withResolver(resolver(mapper));
  }

  private RedisAccess unmappedAccess() {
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

  /** A resolver also maps the addresses that Sentinels and cluster nodes report. */
  private static SocketAddressResolver resolver(HostAndPortMapper mapper) {
    return new SocketAddressResolver() {
      @Override
      public SocketAddress resolve(RedisURI uri) {
        HostAndPort mapped = mapper.getHostAndPort(new HostAndPort(uri.getHost(), uri.getPort()));
        return super.resolve(
            mapped == null ? uri : RedisURI.create(mapped.getHost(), mapped.getPort()));
      }
    };
  }

  /** None of these settings changes the server, so a wrong replacement only fails to connect. */
  private void warnAboutReplacedSettings() {
    String certificates =
        bundle != null
            ? "use Spring Boot's Redis SSL bundle"
            : "use the JVM's trust store unless you set spring.data.redis.ssl.bundle";
    warnIf(jedis6.hasSslOptions(), "SslOptions", certificates);
    warnIf(
        config.getSslSocketFactory() != null && bundle == null, "SSLSocketFactory", certificates);
    warnIf(
        config.getHostnameVerifier() != null,
        "HostnameVerifier",
        "require a certificate that matches the host name");
    warnIf(
        jedis6.authXManager() != null && !sharesAuthXManager,
        "AuthXManager",
        "use the factory's username and password unless the customizer reuses one manager");
  }

  private void warnIf(boolean used, String setting, String replacement) {
    if (used) {
      warnings.once(
          "Locks cannot use the {} of the Jedis connection factory; they {}. If they fail to"
              + " connect, set monolock.redis.url or define a LockStore bean.",
          setting,
          replacement);
    }
  }

  private RedisURI server(String host, int port) {
    return apply(config, RedisURI.create(host, port));
  }

  private RedisURI sentinels(RedisSentinelConfiguration sentinels) {
    JedisClientConfig sentinelConfig =
        customizedConfig(0, sentinels.getSentinelUsername(), sentinels.getSentinelPassword());
    RedisURI uri = apply(config, LettuceConverters.sentinelConfigurationToRedisURI(sentinels));
    uri.getSentinels().forEach(node -> apply(sentinelConfig, node));
    return uri;
  }

  private RedisURI apply(JedisClientConfig settings, RedisURI uri) {
    uri.setDatabase(settings.getDatabase());
    uri.setSsl(settings.isSsl() || Jedis6Settings.of(settings).hasSslOptions());
    uri.setVerifyPeer(asksForHostCheck() ? SslVerifyMode.FULL : verifyMode);
    if (settings.getClientName() != null) {
      uri.setClientName(settings.getClientName());
    }
    if (client.getCustomizer().isPresent()) {
      // A custom provider may rotate its credentials. It is called synchronously, because Lettuce 7
      // blocks its event loop on an asynchronous provider anyway.
      Login.supplied(() -> credentials(settings)).applyTo(uri);
    } else {
      Login.constant(credentials(settings)).applyTo(uri);
    }
    return uri;
  }

  /** A customizer or the application's own factory can override Spring Boot's property. */
  private boolean asksForHostCheck() {
    SSLParameters parameters = jedis6.sslParameters();
    return config.getHostnameVerifier() != null
        || (parameters != null
            && StringUtils.hasLength(parameters.getEndpointIdentificationAlgorithm()));
  }

  private RedisCredentials credentials(JedisClientConfig settings) {
    Supplier<redis.clients.jedis.RedisCredentials> supplier =
        sharesAuthXManager
            ? Objects.requireNonNull(jedis6.authXManager())
            : settings.getCredentialsProvider();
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
        bundle != null && (jedis6.hasSslOptions() || config.getSslSocketFactory() != null)
            ? Tls.builder(bundle)
            : SslOptions.builder();
    SSLParameters parameters = jedis6.sslParameters();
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
