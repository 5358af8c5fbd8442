// SPDX-License-Identifier: Apache-2.0
package org.example.warehouse;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.monolock.LockNotAcquiredException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.micrometer.MicrometerLockObserver;
import io.monolock.reactor.LockOperators;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.example.warehouse.Warehouse.Order;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;

/** Two lockers with separate Redis clients update one stock. */
@ExtendWith(RedisExtension.class)
class WarehouseTest {

  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final Map<String, Integer> stock = new ConcurrentHashMap<>();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private List<RedisClient> clients;
  private List<ReactiveLocker> lockers;
  private List<Warehouse> warehouses;

  @BeforeEach
  void open(RedisServer server) {
    clients = List.of(RedisClient.create(server.uri()), RedisClient.create(server.uri()));
    lockers =
        clients.stream()
            .map(
                client ->
                    ReactiveLocker.builder(RedisLockStore.create(client))
                        .observer(MicrometerLockObserver.create(meters))
                        .build())
            .toList();
    warehouses = lockers.stream().map(locker -> new Warehouse(stock, locker)).toList();
    stock.putAll(Map.of("book", 1_000, "pen", 1_000));
  }

  @AfterEach
  void close() {
    Flux.fromIterable(lockers).flatMap(ReactiveLocker::close).blockLast(LIMIT);
    clients.forEach(RedisClient::shutdown);
  }

  private Warehouse any(int i) {
    return warehouses.get(i % 2);
  }

  @Test
  void concurrentUpdatesAreNotLost() {
    Flux<Integer> taken = Flux.range(0, 200).flatMap(i -> any(i).take("book", 1), 200);
    Flux<Integer> moved = Flux.range(0, 50).flatMap(i -> any(i).move("book", "pen", 2), 50);
    Flux<Integer> shipped =
        warehouses
            .get(0)
            .ship(Flux.range(0, 100).map(i -> new Order(i % 2 == 0 ? "book" : "pen", 1)));

    Flux.merge(taken, moved, shipped, any(1).restock("pen")).blockLast(LIMIT);

    assertEquals(Map.of("book", 1_000 - 200 - 100 - 50, "pen", 1_000 + 100 - 50 + 100), stock);
    assertTrue(meters.get("monolock.held").gauges().size() > 0);
  }

  @Test
  void oncePerRunsInOneProcessOnly() {
    assertEquals(2_000, warehouses.get(0).count().block(LIMIT));
    assertNull(warehouses.get(0).count().block(LIMIT));
    assertNull(warehouses.get(1).count().block(LIMIT));
  }

  @Test
  void tryWithLockSkipsBusyKey() {
    Mono<String> whileHeld = warehouses.get(1).tidy("pen");

    assertNull(lockers.get(0).withLock("pen", whileHeld).block(LIMIT));
    assertEquals("tidy", whileHeld.block(LIMIT));
  }

  @Test
  void currentLockRequireFailsOutsideLock() {
    Mono<Integer> taken = warehouses.get(0).takeHeld("book");

    StepVerifier.create(taken).verifyError(IllegalStateException.class);
    StepVerifier.create(
            taken.transformDeferred(LockOperators.locked(lockers.get(0), "book", LIMIT)))
        .expectNext(999)
        .verifyComplete();
  }

  @Test
  void defaultWaitTimesOutAfterTenVirtualSeconds() {
    StepVerifier.withVirtualTime(
            () -> {
              ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
              return locker.withLock("book", new Warehouse(stock, locker).take("book", 1));
            })
        .expectSubscription()
        .thenAwait(Duration.ofSeconds(10))
        .verifyError(LockNotAcquiredException.class);
  }
}
