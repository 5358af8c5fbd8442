// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

@SpringBootApplication
@EnableCaching
@EnableScheduling
public class OrdersApplication {

  public static void main(String[] args) {
    SpringApplication.run(OrdersApplication.class, args);
  }

  /** A second locker, in addition to the default one. */
  @Bean(defaultCandidate = false)
  ReactiveLocker archive(ReactiveLocker.Builder builder) {
    return builder.defaults(LockOptions.of(Duration.ofMinutes(5))).build();
  }

  @Bean
  CacheManager caches() {
    return new ConcurrentMapCacheManager();
  }
}
