// SPDX-License-Identifier: Apache-2.0
package io.monolock.recipes.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.spring.Locked;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Import;

/** Runs a default Spring Boot application against a cache server that delays its writes. */
@Tag("thorough")
class RedisCacheTest {

  static class Prices {
    @CachePut("price")
    @Locked(keys = "'price:' + #id")
    public String update(String id) {
      return "12.50";
    }
  }

  @EnableAutoConfiguration
  @EnableCaching
  @Import(Prices.class)
  static class App {}

  @Test
  void cacheIsWrittenBeforeLockIsReleased() {
    try (RedisServer locks = RedisServer.start();
        RedisServer cache = RedisServer.start();
        var context =
            new SpringApplicationBuilder(App.class)
                .properties(
                    "monolock.redis.url=" + locks.uri(), "spring.data.redis.url=" + cache.uri())
                .run()) {
      Prices prices = context.getBean(Prices.class);
      prices.update("first");
      cache.command("CLIENT", "PAUSE", "60000", "WRITE");

      CompletableFuture<String> update = CompletableFuture.supplyAsync(() -> prices.update("42"));

      await()
          .during(Duration.ofSeconds(1))
          .atMost(Duration.ofSeconds(30))
          .until(() -> locks.commandAsLong("EXISTS", "price:42") == 1);
      cache.command("CLIENT", "UNPAUSE");
      assertThat(update).succeedsWithin(Duration.ofSeconds(30));
      assertThat(cache.commandAsLong("EXISTS", "price::42")).isOne();
    }
  }
}
