// SPDX-License-Identifier: Apache-2.0
package org.example.warehouse;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.CurrentLock;
import io.monolock.reactor.Leadership;
import io.monolock.reactor.LockOperators;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Updates the stock by read-modify-write, which loses updates without a lock. */
public final class Warehouse {

  public record Order(String item, int count) {}

  private final Map<String, Integer> stock;
  private final ReactiveLocker locker;
  private final Leadership stocktaker;

  /**
   * @param stock shared by several warehouses, in place of a database
   */
  public Warehouse(Map<String, Integer> stock, ReactiveLocker locker) {
    this.stock = stock;
    this.locker = locker;
    this.stocktaker = Leadership.of(locker, "stocktaking", Duration.ofSeconds(30));
  }

  public Mono<Integer> take(String item, int count) {
    return locker.withLock(item, change(item, -count));
  }

  public Mono<Integer> move(String from, String to, int count) {
    return locker.withLock(
        List.of(from, to), Duration.ofSeconds(10), change(from, -count).then(change(to, count)));
  }

  public Flux<Integer> ship(Flux<Order> orders) {
    LockOptions patient = LockOptions.of(Duration.ofSeconds(10)).waitAtMost(Duration.ofMinutes(1));
    return orders.transform(
        LockOperators.lockEach(
            locker, Order::item, patient, order -> change(order.item(), -order.count()), 8));
  }

  /** The supplier's client returns futures. */
  public Mono<Integer> restock(String item) {
    return locker.withLockFuture(
        item, () -> CompletableFuture.supplyAsync(() -> stock.merge(item, 100, Integer::sum)));
  }

  /** Runs once a day, in the first warehouse that calls it. */
  public Mono<Integer> count() {
    return stocktaker.oncePer(
        Duration.ofDays(1),
        Mono.fromSupplier(() -> stock.values().stream().mapToInt(Integer::intValue).sum()));
  }

  /** Completes empty if the item is locked. */
  public Mono<String> tidy(String item) {
    return locker.tryWithLock(item, Mono.just("tidy"));
  }

  private Mono<Integer> change(String item, int by) {
    return Mono.fromSupplier(() -> stock.getOrDefault(item, 0))
        .delayElement(Duration.ofMillis(1))
        .map(
            count -> {
              stock.put(item, count + by);
              return count + by;
            });
  }

  /** Fails unless the caller already holds the item's lock. */
  public Mono<Integer> takeHeld(String item) {
    return CurrentLock.require(item).then(change(item, -1));
  }
}
