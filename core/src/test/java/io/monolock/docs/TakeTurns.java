// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs;

import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import java.time.Duration;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

public class TakeTurns {
  public static void main(String[] args) {
    String url = args.length > 0 ? args[0] : "redis://localhost:6379";
    RedisLockStore store = RedisLockStore.builder(url).keyPrefix("lock:").build();
    ReactiveLocker locker = ReactiveLocker.create(store);
    try {
      Flux.just("A", "B").flatMap(name -> locker.withLock("order:42", work(name))).blockLast();
    } finally {
      locker.close().block();
    }
  }

  static Mono<Long> work(String name) {
    return Mono.delay(Duration.ofMillis(100))
        .doOnSubscribe(subscription -> System.out.println(name + " starts"))
        .doOnSuccess(tick -> System.out.println(name + " ends"));
  }
}
