// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.micronaut.context.annotation.Context;
import io.micronaut.context.annotation.Factory;
import io.micronaut.context.annotation.Value;
import io.micronaut.context.event.ShutdownEvent;
import io.micronaut.runtime.event.annotation.EventListener;
import io.micronaut.runtime.graceful.GracefulShutdownCapable;
import io.micronaut.runtime.server.EmbeddedServer;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import java.time.Duration;
import reactor.core.publisher.Mono;

@Factory
class Locks {
  private final ReactiveLocker locker;

  Locks(@Value("${locks.url}") String url) {
    RedisLockStore store = RedisLockStore.builder(url).keyPrefix("lock:").build();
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
    var server = (GracefulShutdownCapable) event.getSource().getBean(EmbeddedServer.class);
    Mono<?> responses = Mono.fromCompletionStage(server.shutdownGracefully());
    locker
        .drain()
        .and(responses.timeout(Duration.ofSeconds(35)).onErrorComplete())
        .then(locker.close())
        .block();
  }
}
