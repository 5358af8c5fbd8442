// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.spring.Locked;
import io.monolock.spring.SkipObserver;
import io.monolock.test.RedisServer;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.Scheduled;
import reactor.core.publisher.Mono;

/** Each Spring version must give both kinds of job their triggers, or none would be skipped. */
class JobsTest {

  private static final Map<String, CountDownLatch> SKIPS =
      Map.of("plain", new CountDownLatch(1), "reactive", new CountDownLatch(1));

  static class Jobs {
    @Scheduled(cron = "* * * * * *")
    @Locked(key = "plain")
    public void plain() {}

    @Scheduled(cron = "* * * * * *")
    @Locked(key = "reactive")
    public Mono<Void> reactive() {
      return Mono.empty();
    }

    @Bean
    SkipObserver skips() {
      return method -> SKIPS.getOrDefault(method.getName(), new CountDownLatch(0)).countDown();
    }
  }

  private static ConfigurableApplicationContext instance(RedisServer redis) {
    return new SpringApplicationBuilder(OrdersApplication.class, Jobs.class)
        .run("--spring.main.web-application-type=none", "--spring.data.redis.url=" + redis.uri());
  }

  @Test
  @SuppressWarnings("try")
  void secondInstanceSkipsAnOccurrence() throws InterruptedException {
    try (RedisServer redis = RedisServer.start();
        var one = instance(redis);
        var two = instance(redis)) {
      for (CountDownLatch skip : SKIPS.values()) {
        assertThat(skip.await(30, SECONDS)).isTrue();
      }
    }
  }
}
