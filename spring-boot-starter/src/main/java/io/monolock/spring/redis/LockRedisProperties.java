// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.monolock.redis.support.RedisUrl;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.BindResult;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.core.env.Environment;

/**
 * A Redis connection for locks that is separate from the application's.
 *
 * @param url Redis URL, such as redis://user:password@host:6379/0, or rediss:// for TLS. Required
 *     by the other monolock.redis properties. By default, locks use the application's Redis.
 * @param username Redis ACL username. Requires a password.
 * @param password Redis password. Overrides both the username and the password in the URL. An empty
 *     password without a username counts as unset.
 * @param database Database index. Overrides the database in the URL.
 * @param clientName Connection name, as shown by CLIENT LIST.
 * @param connectTimeout Timeout for opening a connection.
 * @param ssl TLS settings.
 * @param sentinel Credentials for the Sentinels in the URL.
 */
@ConfigurationProperties("monolock.redis")
record LockRedisProperties(
    @Nullable String url,
    @Nullable String username,
    @Nullable String password,
    @Nullable Integer database,
    @Nullable String clientName,
    @DefaultValue("10s") Duration connectTimeout,
    @DefaultValue Ssl ssl,
    @DefaultValue Sentinel sentinel) {

  /**
   * TLS settings.
   *
   * @param enabled Whether to use TLS. Enabled by default with a bundle or a rediss:// URL.
   * @param bundle Name of the SSL bundle. An empty name counts as unset.
   */
  record Ssl(@Nullable Boolean enabled, @Nullable String bundle) {

    Ssl {
      bundle = bundle == null || bundle.isBlank() ? null : bundle.strip();
    }

    boolean forcesTls() {
      return enabled != null ? enabled : bundle != null;
    }
  }

  /**
   * Credentials for the Sentinels, which are not those of the data servers.
   *
   * @param username Sentinel ACL username. Requires a password.
   * @param password Sentinel password.
   */
  record Sentinel(@Nullable String username, @Nullable String password) {

    void applyTo(RedisURI uri) {
      Login credentials =
          credentials(
              "monolock.redis.sentinel", username, password, "Set it, or remove the username.");
      if (credentials == null) {
        return;
      }
      if (uri.getSentinels().isEmpty()) {
        throw new IllegalStateException(
            "monolock.redis.sentinel.password requires a monolock.redis.url like"
                + " redis-sentinel://host:26379#master-name. For a server's password, set"
                + " monolock.redis.password.");
      }
      uri.getSentinels().forEach(credentials::applyTo);
    }

    @Override
    public String toString() {
      return "Sentinel[credentials not shown]";
    }
  }

  private static @Nullable Login credentials(
      String prefix, @Nullable String username, @Nullable String password, String fix) {
    if (password != null) {
      String user = username == null || username.isBlank() ? null : username.strip();
      return user == null && password.isEmpty()
          ? null
          : Login.constant(user, password.toCharArray());
    }
    if (username != null) {
      throw new IllegalStateException(
          prefix + ".username requires " + prefix + ".password. " + fix);
    }
    return null;
  }

  static LockRedisProperties bind(Environment environment) {
    return Binder.get(environment)
        .bindOrCreate(
            "monolock.redis",
            Bindable.of(LockRedisProperties.class),
            new RedisVersionProperty().apply(BindHandler.DEFAULT));
  }

  static boolean hasUrl(Environment environment) {
    try {
      return !environment.getProperty("monolock.redis.url", "false").equalsIgnoreCase("false");
    } catch (IllegalArgumentException e) {
      throw new IllegalStateException(
          "monolock.redis.url has a ${...} placeholder that cannot be resolved. Define its"
              + " property, or percent-encode these characters if they are part of the password.");
    }
  }

  /** Reports a binding failure before Spring Boot does, if its report could quote a password. */
  static void checkSecrets(Environment environment) {
    try {
      bind(environment);
    } catch (BindException e) {
      ConfigurationProperty property = e.getProperty();
      if (e.getName().toString().matches(".*\\.(redis|sentinel|password)")
          || (property != null && property.getValue().toString().contains("@"))) {
        throw new IllegalStateException(
            e.getName()
                + " has an invalid value, which is not shown because it may contain a password."
                + " Check its placeholders. A URL belongs in monolock.redis.url.");
      }
    }
  }

  /** Fails if connection settings would be ignored because the URL is missing. */
  static void checkUrl(Environment environment) {
    BindHandler skipsUnset =
        new BindHandler() {
          @Override
          public @Nullable Object onSuccess(
              ConfigurationPropertyName name, Bindable<?> type, BindContext context, Object value) {
            return "".equals(value) && name.toString().matches(".*\\.(password|bundle)")
                ? null
                : value;
          }

          @Override
          public @Nullable Object onFailure(
              ConfigurationPropertyName name,
              Bindable<?> type,
              BindContext context,
              Exception error)
              throws Exception {
            if (RedisVersionProperty.isCauseOf(error, name, context)) {
              return null;
            }
            throw error;
          }
        };
    BindResult<LockRedisProperties> settings =
        Binder.get(environment)
            .bind("monolock.redis", Bindable.of(LockRedisProperties.class), skipsUnset);
    if (settings.isBound() && settings.get().url == null) {
      throw new IllegalStateException(
          "monolock.redis.* properties require monolock.redis.url, which is not set. Set it,"
              + " or configure spring.data.redis.* instead.");
    }
  }

  RedisAccess access(ObjectProvider<SslBundles> bundles) {
    if (connectTimeout.isNegative() || connectTimeout.isZero()) {
      throw new InvalidConfigurationPropertyValueException(
          "monolock.redis.connect-timeout", connectTimeout, "it must be longer than zero");
    }
    RedisURI uri = uri();
    ClientOptions.Builder options =
        ClientOptions.builder()
            .socketOptions(SocketOptions.builder().connectTimeout(connectTimeout).build());
    if (ssl.bundle != null) {
      SslBundle bundle = bundles.getObject().getBundle(ssl.bundle);
      options.sslOptions(Tls.builder(bundle).build());
    }
    return RedisAccess.toPrimary(List.of(uri), options.build(), null);
  }

  private RedisURI parseUrl() {
    // After the first pass, only a parameter that asks for TLS can still be an error.
    RedisURI withTls = parseUrl(true, "");
    if (ssl.forcesTls()) {
      return withTls;
    }
    return parseUrl(
        false,
        Boolean.FALSE.equals(ssl.enabled)
            ? ". For TLS, also remove monolock.redis.ssl.enabled=false, which overrides the URL."
            : "");
  }

  private RedisURI parseUrl(boolean forcesTls, String advice) {
    try {
      return new RedisUrl("monolock.redis.url", "set monolock.redis.password")
          .parse(String.valueOf(url), forcesTls);
    } catch (IllegalArgumentException e) {
      throw new IllegalStateException(e.getMessage() + advice);
    }
  }

  private RedisURI uri() {
    RedisURI uri = Uris.withStaticCredentials(parseUrl());
    Login credentials =
        credentials("monolock.redis", username, password, "Set it, or put both in the URL.");
    if (credentials != null) {
      credentials.applyTo(uri);
    }
    sentinel.applyTo(uri);
    if (database != null) {
      if (database < 0) {
        throw new InvalidConfigurationPropertyValueException(
            "monolock.redis.database", database, "it must be zero or more");
      }
      uri.setDatabase(database);
    }
    if (clientName != null) {
      uri.setClientName(clientName.strip());
    }
    if (ssl.enabled != null || ssl.bundle != null) {
      uri.setSsl(ssl.forcesTls());
    }
    uri.setTimeout(connectTimeout);
    return uri;
  }

  @Override
  public String toString() {
    return "LockRedisProperties[url and credentials not shown]";
  }
}
