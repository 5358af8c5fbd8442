// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.test.Certificates;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisClientConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import redis.clients.jedis.HostAndPort;

/** The locker uses the same server and database as the application's Redis connection. */
class ConnectionTest {

  private static SpringApplicationBuilder application(String... properties) {
    return new SpringApplicationBuilder(OrdersApplication.class).properties(properties);
  }

  private static void assertApplicationSeesLock(SpringApplicationBuilder application) {
    try (var context =
        application
            .properties("spring.data.redis.timeout=30s")
            .run("--spring.main.web-application-type=none")) {
      Lock lock = context.getBean(ReactiveLocker.class).acquire("order:42").block();
      assertThat(context.getBean(StringRedisTemplate.class).opsForValue().get("lock:order:42"))
          .isEqualTo(lock.token() + lock.metadata());
    }
  }

  /** The client "wrapped" is Lettuce behind a proxy that reveals only its interfaces. */
  private static SpringApplicationBuilder applicationWith(String client, String... properties) {
    if (!client.equals("wrapped")) {
      return application(properties).properties("spring.data.redis.client-type=" + client);
    }
    return application(properties)
        .initializers(context -> context.getBeanFactory().addBeanPostProcessor(new Wrapper()));
  }

  private static final class Wrapper implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (!(bean instanceof LettuceConnectionFactory)) {
        return bean;
      }
      ProxyFactory proxy = new ProxyFactory(bean);
      proxy.setOpaque(true);
      return proxy.getProxy();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"lettuce", "jedis", "wrapped"})
  void lockerInheritsTlsPasswordAndDatabase(String client) {
    try (RedisServer redis = RedisServer.builder().tls().config("requirepass", "secret").start()) {
      assertApplicationSeesLock(
          applicationWith(
              client,
              "spring.data.redis.url=rediss://:secret@" + redis.host() + ":" + redis.port() + "/3",
              "spring.data.redis.ssl.bundle=redis",
              "spring.ssl.bundle.pem.redis.truststore.certificate=file:"
                  + Certificates.ofServers().authority()));
    }
  }

  @Test
  void lockerInheritsSentinelAndDatabase() {
    try (RedisSentinels redis = RedisSentinels.start()) {
      ServerNode sentinel = redis.sentinels().get(0);
      for (String client : List.of("lettuce", "jedis", "wrapped")) {
        assertApplicationSeesLock(
            applicationWith(
                client,
                "spring.data.redis.database=3",
                "spring.data.redis.sentinel.master=" + redis.masterName(),
                "spring.data.redis.sentinel.nodes=" + sentinel.host() + ":" + sentinel.port()));
      }
    }
  }

  @Test
  @ExtendWith(RedisExtension.class)
  void lockerInheritsSettingsOfFactoryBuiltFromUri(RedisServer redis) {
    var configuration = LettuceConnectionFactory.createRedisConfiguration(redis.uri() + "/3");
    assertApplicationSeesLock(
        application()
            .initializers(
                context ->
                    ((GenericApplicationContext) context)
                        .registerBean(
                            LettuceConnectionFactory.class,
                            () -> new LettuceConnectionFactory(configuration))));
  }

  @Test
  @ExtendWith(RedisExtension.class)
  void lockerInheritsJedisCustomizerSettings(RedisServer redis) {
    var address = new HostAndPort(redis.host(), redis.port());
    var client =
        JedisClientConfiguration.builder()
            .readTimeout(Duration.ofSeconds(30))
            .customize(config -> config.database(3).hostAndPortMapper(any -> address))
            .build();
    var unmapped = new RedisStandaloneConfiguration("cache.invalid", redis.port());
    assertApplicationSeesLock(
        application()
            .initializers(
                context ->
                    ((GenericApplicationContext) context)
                        .registerBean(
                            JedisConnectionFactory.class,
                            () -> new JedisConnectionFactory(unmapped, client))));
  }
}
