// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.docs.outage;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockStoreException;
import io.monolock.spring.Locked;
import io.monolock.spring.MonolockAutoConfiguration;
import io.monolock.spring.aop.LockedAutoConfiguration;
import io.monolock.test.RedisServer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import reactor.core.publisher.Mono;

/** The example of how users test a fallback for an outage. */
class Snippets {

  @SpringBootConfiguration
  @ImportAutoConfiguration({LockedAutoConfiguration.class, MonolockAutoConfiguration.class})
  @Import(Invoices.class)
  static class Shop {}

  static class Invoices {
    @Locked(keys = "'order:' + #id", waitAtMost = "0s", fallback = "withoutLock")
    Mono<String> invoice(long id) {
      return Mono.just("locked");
    }

    Mono<String> withoutLock(long id, LockStoreException outage) {
      return Mono.just("invoice " + id);
    }
  }

  @Nested
  @SpringBootTest
  class InvoicesTest {
    @AutoClose static final RedisServer REDIS = RedisServer.start();

    @DynamicPropertySource
    static void redis(DynamicPropertyRegistry properties) {
      properties.add("monolock.redis.url", REDIS::uri);
    }

    @Test
    void rendersWhileRedisIsDown(@Autowired Invoices invoices) {
      REDIS.kill();

      assertThat(invoices.invoice(7).block()).isEqualTo("invoice 7");
    }
  }
}
