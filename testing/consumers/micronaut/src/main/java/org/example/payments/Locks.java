// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.micronaut.context.annotation.Context;
import io.micronaut.context.annotation.Factory;
import io.micronaut.context.annotation.Value;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.runtime.event.annotation.EventListener;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import java.time.Duration;

@Factory
class Locks {
  private final RedisClient client = RedisClient.create();
  private final ReactiveLocker locker;

  Locks(@Value("${locks.url}") String url) {
    RedisLockStore store =
        RedisLockStore.builder(client, RedisURI.create(url)).keyPrefix("lock:").build();
    store.warmUp().onErrorComplete().subscribe();
    locker = ReactiveLocker.builder(store).closeTimeout(Duration.ofSeconds(35)).build();
  }

  @Context
  ReactiveLocker locker() {
    return locker;
  }

  @EventListener
  void stop(ShutdownEvent event) {
    locker.announceShutdown();
    locker.drain().then(locker.close()).block();
    client.shutdown();
  }
}
