// SPDX-License-Identifier: Apache-2.0
package org.example.orders;

import io.monolock.spring.Locked;
import io.monolock.spring.Locked.OnBusy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Service;
import reactor.core.publisher.Mono;

@Service
public class Orders {

  /** Shared by all instances, in place of a database. */
  static final AtomicInteger REPORTS = new AtomicInteger();

  private final AtomicInteger priceLookups = new AtomicInteger();

  @Locked(keys = "'order:' + #id")
  public Mono<String> pay(long id) {
    return Mono.just("order " + id + " is paid");
  }

  @Locked(keys = "'order:' + #id", waitAtMost = "30s")
  public CompletableFuture<String> cancel(long id) {
    return CompletableFuture.supplyAsync(() -> "order " + id + " is cancelled");
  }

  @Locked(keys = "'price:' + #item")
  @Cacheable("prices")
  public Mono<Integer> price(String item) {
    return Mono.fromSupplier(priceLookups::incrementAndGet);
  }

  @Locked(key = "archive", locker = "archive")
  public Mono<String> archive() {
    return Mono.just("archived");
  }

  @Scheduled(cron = "0 0 * * * *")
  @Locked(key = "hourly-report", onBusy = OnBusy.SKIP, holdAtLeast = "30m")
  public Mono<Void> report() {
    return Mono.fromRunnable(REPORTS::incrementAndGet);
  }

  @Locked(keys = "'order:' + #id")
  public String ship(long id) {
    return "order " + id + " is shipped";
  }
}
