// SPDX-License-Identifier: Apache-2.0
package io.monolock.examples;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.monolock.LockObserver;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import reactor.core.publisher.Mono;

/**
 * One service instance with its own Redis client, locker and ticket office. Instances coordinate
 * only through Redis, as they would on separate machines.
 */
final class ServiceInstance {

  private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);

  private final RedisClient client;
  private final ReactiveLocker locker;
  private final Mono<TicketOffice> office;

  /** Creates an instance that connects on first use. */
  @SuppressWarnings("deprecation") // Lettuce 6.6 has no replacement
  ServiceInstance(RedisURI redis, SalePlan plan, LockObserver observer) {
    client = RedisClient.create(redis);
    locker =
        ReactiveLocker.builder(RedisLockStore.create(client, redis)).observer(observer).build();
    office =
        Mono.fromCompletionStage(() -> client.connectAsync(StringCodec.UTF8, redis))
            .doOnNext(connection -> connection.setTimeout(COMMAND_TIMEOUT))
            .map(connection -> new TicketOffice(connection.reactive(), locker, plan))
            .cache();
  }

  /** Emits the ticket office once Redis is connected. */
  Mono<TicketOffice> office() {
    return office;
  }

  /** Closes the locker, which releases what it still holds, and then all connections. */
  Mono<Void> stop() {
    return locker.close().then(Mono.fromFuture(() -> client.shutdownAsync(0, 2, TimeUnit.SECONDS)));
  }
}
