// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import reactor.core.publisher.Mono;

/** The starter's threads call the application's credentials provider. */
@ExtendWith(RedisExtension.class)
@SuppressWarnings("deprecation") // Spring Data's interface returns Lettuce's reactive provider
class ApplicationThreadsTest {

  private final Map<String, Optional<ClassLoader>> loaders = new ConcurrentHashMap<>();

  @Test
  void credentialsProviderRunsWithLoaderOfApplication(RedisServer server) {
    ClassLoader application = new ClassLoader(getClass().getClassLoader()) {};
    var address = new RedisStandaloneConfiguration(server.host(), server.port());
    var client =
        LettuceClientConfiguration.builder()
            .redisCredentialsProviderFactory(new Providers())
            .build();

    try (var context = new AnnotationConfigApplicationContext()) {
      context.setClassLoader(application);
      context.registerBean(
          LettuceConnectionFactory.class, () -> new LettuceConnectionFactory(address, client));
      context.register(MonolockAutoConfiguration.class);
      context.refresh();

      String thread = "monolock-redis-credentials";
      await().atMost(Duration.ofSeconds(60)).until(() -> loaders.containsKey(thread));
      assertThat(loaders.get(thread)).containsSame(application);
    }
  }

  private final class Providers implements RedisCredentialsProviderFactory {
    @Override
    public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration servers) {
      return () -> {
        Thread thread = Thread.currentThread();
        loaders.put(thread.getName(), Optional.ofNullable(thread.getContextClassLoader()));
        return Mono.just(RedisCredentials.just(null, (char[]) null));
      };
    }
  }
}
