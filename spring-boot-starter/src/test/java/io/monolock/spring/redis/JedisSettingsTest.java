// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.test.Certificates;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.JedisClientConfigurationBuilderCustomizer;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.jedis.JedisClientConfigBuilderCustomizer;
import redis.clients.authentication.core.SimpleToken;
import redis.clients.authentication.core.TokenAuthConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.authentication.AuthXManager;

/** Jedis settings that have no direct equivalent in Lettuce. */
@ExtendWith({RedisExtension.class, OutputCaptureExtension.class})
@Tag("thorough")
class JedisSettingsTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  @SuppressWarnings("deprecation") // Spring Boot 3.5 has no replacement
  private static ApplicationContextRunner jedis(JedisClientConfigBuilderCustomizer customizer) {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                MonolockAutoConfiguration.class,
                SslAutoConfiguration.class,
                DataRedisAutoConfiguration.class))
        .withPropertyValues("spring.data.redis.client-type=jedis", "spring.data.redis.timeout=30s")
        .withBean(
            JedisClientConfigurationBuilderCustomizer.class,
            () -> builder -> builder.customize(customizer));
  }

  private static void assertLocksIn(RedisServer server, AssertableApplicationContext context) {
    assertThat(context).hasNotFailed();
    Lock lock = context.getBean(ReactiveLocker.class).acquire("job", TIMEOUT).block(TIMEOUT);
    assertThat(server.commandAsString("GET", "job")).isEqualTo(lock.token() + lock.metadata());
  }

  @Test
  void hostMapperRedirectsConfiguredAddress(RedisServer server) {
    try (RedisServer unmapped = RedisServer.start()) {
      jedis(
              config ->
                  config.hostAndPortMapper(any -> new HostAndPort(server.host(), server.port())))
          .withPropertyValues("spring.data.redis.url=" + unmapped.uri())
          .run(context -> assertLocksIn(server, context));
    }
  }

  @Test
  void hostMapperRedirectsAddressReportedBySentinel(RedisSentinels group) {
    RedisServer primary = group.master().server();
    ServerNode sentinel = group.sentinels().get(0);
    try (FaultProxy proxy = FaultProxy.before(primary)) {
      var mapped = Map.of(primary.port(), new HostAndPort(proxy.host(), proxy.port()));

      jedis(config -> config.hostAndPortMapper(address -> mapped.get(address.getPort())))
          .withPropertyValues(
              "spring.data.redis.sentinel.master=" + group.masterName(),
              "spring.data.redis.sentinel.nodes=" + sentinel.host() + ":" + sentinel.port())
          .run(
              context -> {
                assertLocksIn(primary, context);
                assertThat(proxy.connections()).isPositive();
              });
    }
  }

  @Test
  void sslBundleReplacesSslOptionsAndHostnameVerifier(CapturedOutput output) {
    try (RedisServer server = RedisServer.builder().tls().start()) {
      jedis(
              config ->
                  config
                      .sslOptions(SslOptions.builder().build())
                      .hostnameVerifier((host, session) -> true))
          .withPropertyValues(
              "spring.data.redis.url=" + server.uri(),
              "spring.data.redis.ssl.bundle=redis",
              "spring.ssl.bundle.pem.redis.truststore.certificate=file:"
                  + Certificates.ofServers().authority())
          .run(context -> assertLocksIn(server, context));
    }

    assertThat(output).contains("cannot use the SslOptions", "cannot use the HostnameVerifier");
  }

  @Test
  void sharedAuthXManagerProvidesCredentials() {
    AuthXManager tokens = tokens();
    tokens.start();
    try (RedisServer server = secured("token-secret")) {
      jedis(config -> config.authXManager(tokens))
          .withPropertyValues("spring.data.redis.url=" + server.uri())
          .run(context -> assertLocksIn(server, context));
    } finally {
      tokens.stop();
    }
  }

  @Test
  void unsharedAuthXManagerFallsBackToPassword(CapturedOutput output) {
    try (RedisServer server = secured("static-secret")) {
      jedis(config -> config.authXManager(tokens()))
          .withPropertyValues(
              "spring.data.redis.url=redis://orders:static-secret@%s:%d"
                  .formatted(server.host(), server.port()))
          .run(context -> assertLocksIn(server, context));
    }

    assertThat(output).contains("cannot use the AuthXManager").doesNotContain("secret");
  }

  /** Starts a server on which only the ACL user {@code orders} can lock. */
  private static RedisServer secured(String password) {
    RedisServer server = RedisServer.start();
    server.command("ACL", "SETUSER", "orders", "on", ">" + password, "~*", "&*", "+@all");
    server.command("ACL", "SETUSER", "default", "-@scripting", "-set");
    return server;
  }

  private static AuthXManager tokens() {
    long now = System.currentTimeMillis();
    var token = new SimpleToken("orders", "token-secret", now + 3_600_000, now, Map.of());
    return new AuthXManager(
        TokenAuthConfig.builder()
            .expirationRefreshRatio(0.9f)
            .tokenRequestExecTimeoutInMs(20_000)
            .identityProviderConfig(() -> () -> token)
            .build());
  }
}
