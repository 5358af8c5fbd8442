// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisURI;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLSocketFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfigBuilderCustomizer;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.mock.env.MockEnvironment;
import redis.clients.jedis.DefaultRedisCredentials;

/** Reads connection factories that are never started, so nothing connects. */
@SuppressWarnings("deprecation") // Spring Boot 3.5 has no replacement
class FactorySettingsTest {

  private static RedisSentinelConfiguration sentinels() {
    return new RedisSentinelConfiguration(
        "orders", Set.of("one.invalid:26379", "two.invalid:26379"));
  }

  private static RedisAccess jedis(JedisClientConfigBuilderCustomizer customizer) {
    var factory =
        new JedisConnectionFactory(
            sentinels(), JedisClientConfiguration.builder().customize(customizer).build());
    factory.setEarlyStartup(false);
    factory.afterPropertiesSet();
    var boot = new BootSettings(new DefaultListableBeanFactory(), new MockEnvironment());
    return new JedisSettings(factory, boot, new Warnings(JedisSettings.class)).access();
  }

  @Test
  void tlsAppliesToSentinelsAndServers() {
    var lettuce =
        new LettuceConnectionFactory(
            sentinels(), LettuceClientConfiguration.builder().useSsl().build());
    var lockProperties =
        new LockRedisProperties(
            "redis-sentinel://one.invalid,two.invalid#orders",
            null,
            null,
            null,
            null,
            Duration.ofSeconds(1),
            new LockRedisProperties.Ssl(true, null),
            new LockRedisProperties.Sentinel(null, null));

    assertThat(
            List.of(
                new LettuceSettings(lettuce).access(),
                jedis(config -> config.ssl(true)),
                lockProperties.access(null)))
        .allSatisfy(
            access -> {
              assertThat(access.uris().get(0).isSsl()).isTrue();
              assertThat(access.uris().get(0).getSentinels()).hasSize(2).allMatch(RedisURI::isSsl);
            });
  }

  @Test
  void jedisCredentialsAreResolvedForEachConnection() {
    AtomicReference<String> password = new AtomicReference<>();
    RedisURI uri =
        jedis(
                config ->
                    config.credentialsProvider(
                        () -> new DefaultRedisCredentials("orders", password.get())))
            .uris()
            .get(0);

    for (String current : List.of("first", "rotated")) {
      password.set(current);
      assertThat(uri.getCredentialsProvider().resolveCredentials().block().getPassword())
          .isEqualTo(current.toCharArray());
    }
  }

  @Test
  void jedisSslOptionsEnableTls() {
    RedisURI uri =
        jedis(config -> config.sslOptions(redis.clients.jedis.SslOptions.builder().build()))
            .uris()
            .get(0);

    assertThat(uri.isSsl()).isTrue();
    assertThat(uri.getSentinels()).hasSize(2).allMatch(RedisURI::isSsl);
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void jedisSocketFactoryWithoutBundleKeepsTlsAndWarns(CapturedOutput output) {
    var sockets = (SSLSocketFactory) SSLSocketFactory.getDefault();

    RedisURI uri = jedis(config -> config.ssl(true).sslSocketFactory(sockets)).uris().get(0);

    assertThat(uri.isSsl()).isTrue();
    assertThat(uri.isVerifyPeer()).isTrue();
    assertThat(output).contains("cannot use the SSLSocketFactory", "spring.data.redis.ssl.bundle");
  }

  @Test
  void misparsedUriIsRejectedWithoutItsPassword() {
    var factory =
        new LettuceConnectionFactory(
            RedisURI.create("redis://orders:secret#1@one.invalid").getHost(), 6379);

    assertThatThrownBy(() -> new LettuceSettings(factory).access())
        .hasMessageContaining("# in the password")
        .hasMessageNotContaining("secret");
  }
}
