// SPDX-License-Identifier: Apache-2.0
package org.example.payments;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.quarkus.runtime.ShutdownDelayInitiatedEvent;
import io.quarkus.runtime.ShutdownEvent;
import io.quarkus.runtime.Startup;
import io.smallrye.mutiny.Uni;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import jakarta.enterprise.event.Observes;
import jakarta.inject.Singleton;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.eclipse.microprofile.config.inject.ConfigProperty;
import reactor.core.publisher.Mono;

@Startup
@Singleton
class Locks {
  final ReactiveLocker locker;

  Locks(@ConfigProperty(name = "locks.url") String url) {
    RedisLockStore store = RedisLockStore.builder(url).keyPrefix("lock:").build();
    store.warmUp().onErrorComplete().subscribe();
    locker = ReactiveLocker.builder(store).closeTimeout(Duration.ofSeconds(35)).build();
  }

  <T> Uni<T> withLock(String key, LockOptions options, Supplier<Uni<? extends T>> body) {
    Context context = Vertx.currentContext();
    Executor onContext =
        context == null ? Runnable::run : task -> context.runOnContext(ignored -> task.run());
    Uni<T> work = Uni.createFrom().<T>deferred(body).runSubscriptionOn(onContext);
    Mono<T> locked = locker.withLockFuture(key, options, work::subscribeAsCompletionStage);
    return Uni.createFrom().completionStage(locked::toFuture).emitOn(onContext);
  }

  void drain(@Observes ShutdownDelayInitiatedEvent event) {
    locker.announceShutdown();
    locker.drain().then(locker.close()).block();
  }

  void close(@Observes ShutdownEvent event) {
    locker.close().block();
  }
}
