// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;

import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.store.LockStore;
import io.monolock.test.Certificates;
import io.monolock.test.RedisServer;
import java.time.Duration;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.JedisClientConfigurationBuilderCustomizer;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import reactor.test.StepVerifier;

/** Locks over TLS, with a server certificate that only an SSL bundle trusts. */
@Tag("thorough")
class LockerOverTlsTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private static final String NO_HOST_CHECK = "spring.data.redis.ssl.verify-hostname=false";

  private static RedisServer server;

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  MonolockAutoConfiguration.class,
                  SslAutoConfiguration.class,
                  DataRedisAutoConfiguration.class))
          .withPropertyValues(
              "spring.ssl.bundle.pem.redis.truststore.certificate=file:"
                  + Certificates.ofServers().authority());

  @BeforeAll
  static void startServer() {
    server = RedisServer.builder().tls().start();
  }

  @AfterAll
  static void stopServer() {
    server.close();
  }

  private void assertLocksWith(String key, String... properties) {
    assertLocks(runner.withPropertyValues(properties), key);
  }

  @Test
  void springDataSslBundleIsUsedWithLettuce() {
    assertLocksWith(
        "of:spring:data",
        "spring.data.redis.host=127.0.0.1",
        "spring.data.redis.port=" + server.port(),
        "spring.data.redis.ssl.bundle=redis");
  }

  @Test
  void springDataSslBundleIsUsedWithJedis() {
    assertLocksWith(
        "of:details",
        "spring.data.redis.client-type=jedis",
        "spring.data.redis.host=127.0.0.1",
        "spring.data.redis.port=" + server.port(),
        "spring.data.redis.ssl.bundle=redis");
  }

  /** The server's certificate is valid only for 127.0.0.1. */
  private ApplicationContextRunner jedisUnderAnotherName() {
    return runner.withPropertyValues(
        "spring.data.redis.client-type=jedis",
        "spring.data.redis.host=localhost",
        "spring.data.redis.port=" + server.port(),
        "spring.data.redis.ssl.enabled=true",
        "spring.data.redis.ssl.bundle=redis");
  }

  private static void assertLocks(ApplicationContextRunner application, String key) {
    application.run(
        context -> {
          context.getBean(ReactiveLocker.class).acquire(key, TIMEOUT).block(TIMEOUT);
          assertThat(server.commandAsLong("EXISTS", key)).isEqualTo(1);
        });
  }

  private static void assertHandshakeFails(ApplicationContextRunner application) {
    application
        .withPropertyValues("monolock.command-timeout=20s")
        .run(
            context ->
                assertThatThrownBy(() -> context.getBean(LockStore.class).health().block(TIMEOUT))
                    .hasStackTraceContaining("SSLHandshakeException"));
  }

  @Test
  void hostNameIsVerifiedUnlessSpringBootTurnsThatOff() {
    assertHandshakeFails(jedisUnderAnotherName());
    assertLocks(jedisUnderAnotherName().withPropertyValues(NO_HOST_CHECK), "any:host");
  }

  @Test
  void hostCheckIsOffWithUnknownFactoryToo() {
    assertLocks(
        jedisUnderAnotherName()
            .withPropertyValues(NO_HOST_CHECK)
            .withBean(RedisConnectionFactory.class, () -> mock(RedisConnectionFactory.class)),
        "any:factory");
  }

  @Test
  void certificateIsVerifiedWithoutHostCheck() {
    assertHandshakeFails(
        jedisUnderAnotherName().withPropertyValues(NO_HOST_CHECK, "spring.data.redis.ssl.bundle="));
  }

  @Test
  void customizerTurnsHostCheckOnAgain() {
    SSLParameters parameters = new SSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");

    assertHandshakeFails(
        jedisUnderAnotherName()
            .withPropertyValues(NO_HOST_CHECK)
            .withBean(
                JedisClientConfigurationBuilderCustomizer.class,
                () -> builder -> builder.useSsl().sslParameters(parameters)));
  }

  @Test
  void monolockSslBundleIsUsed() {
    assertLocksWith(
        "of:its:own",
        "monolock.redis.url=redis://127.0.0.1:" + server.port(),
        "monolock.redis.ssl.bundle=redis");
  }

  @Test
  void acquireFailsWithUntrustedCertificate() {
    runner
        .withPropertyValues(
            "monolock.redis.url=rediss://127.0.0.1:" + server.port(), "monolock.wait-at-most=0s")
        .run(
            context ->
                StepVerifier.create(
                        context.getBean(ReactiveLocker.class).acquire("untrusted", TIMEOUT))
                    .expectError(LockStoreException.class)
                    .verify(TIMEOUT));
  }
}
