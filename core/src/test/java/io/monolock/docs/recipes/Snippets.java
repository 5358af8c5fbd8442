// SPDX-License-Identifier: Apache-2.0
package io.monolock.docs.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.engine.ScriptedStore;
import io.monolock.engine.ScriptedStore.StoreOperation;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.StoreProblem.Reason;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** Runs the cache and work item recipes, with a locker per instance. */
class Snippets {

  private static final Duration WORK = Duration.ofSeconds(1);
  private static final Logger log = LoggerFactory.getLogger(Snippets.class);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final ScriptedStore store = new ScriptedStore(InMemoryLockStore.create(time));
  private final Map<String, String> cache = new HashMap<>();
  private final List<String> started = new ArrayList<>();
  private final List<String> finished = new ArrayList<>();

  private List<String> onInstances(int count, Function<ReactiveLocker, Mono<String>> recipe) {
    return onInstances(count, Duration.ofSeconds(9), recipe);
  }

  private List<String> onInstances(
      int count, Duration within, Function<ReactiveLocker, Mono<String>> recipe) {
    CompletableFuture<List<String>> results =
        Flux.range(0, count)
            .map(instance -> ReactiveLocker.builder(store).timer(time).publishOn(time).build())
            .flatMap(recipe)
            .collectList()
            .toFuture();
    time.advanceTimeBy(within);
    assertThat(results).isCompleted();
    return results.join();
  }

  private Mono<String> work(String name) {
    return Mono.just(name).doOnNext(started::add).delayElement(WORK, time).doOnNext(finished::add);
  }

  private Mono<String> cachedPrice(ReactiveLocker locker) {
    Mono<String> cached = Mono.fromSupplier(() -> cache.get("price:42"));
    Mono<String> computeAndCache = work("9.99").doOnNext(value -> cache.put("price:42", value));

    Mono<String> computeOnce = cached.switchIfEmpty(computeAndCache);
    Mono<String> price =
        cached.switchIfEmpty(
            locker
                .withLock("compute:price:42", computeOnce)
                .doOnError(LockStoreException.class, outage -> log.warn("No lock", outage))
                .onErrorResume(LockStoreException.class, outage -> computeOnce));

    return price;
  }

  @Test
  void cachedValueIsComputedOnce() {
    assertThat(onInstances(3, this::cachedPrice)).containsExactly("9.99", "9.99", "9.99");
    assertThat(started).hasSize(1);
  }

  @Test
  void cachedValueIsComputedByNextCallerAfterCancellation() {
    assertThat(onInstances(1, locker -> abandoned(cachedPrice(locker)))).isEmpty();

    assertThat(onInstances(2, this::cachedPrice)).containsExactly("9.99", "9.99");
    assertThat(started).hasSize(2);
  }

  @Test
  void cachedValueIsComputedDuringOutage() {
    store.always(StoreOperation.ACQUIRE, ScriptedStore.fails(Reason.UNAVAILABLE, true));

    assertThat(onInstances(2, Duration.ofSeconds(15), this::cachedPrice))
        .containsExactly("9.99", "9.99");
  }

  private Mono<String> abandoned(Mono<String> call) {
    return call.take(WORK.dividedBy(2), time);
  }

  private Mono<String> runIfPending(String item) {
    return finished.contains(item) ? Mono.empty() : work(item);
  }

  private Mono<String> claim(ReactiveLocker locker) {
    List<String> items = List.of("a", "b", "c");

    LockOptions options = locker.defaults().finishOnCancel(true);
    Mono<String> processed =
        Flux.fromIterable(items)
            .concatMap(id -> locker.tryWithLock("item:" + id, options, lock -> runIfPending(id)))
            .next();

    return processed;
  }

  @Test
  void eachInstanceClaimsDifferentItem() {
    assertThat(onInstances(2, this::claim)).containsExactlyInAnyOrder("a", "b");
    assertThat(onInstances(2, this::claim)).containsExactly("c");
    assertThat(started).containsExactly("a", "b", "c");
  }

  @Test
  void itemOfCancelledCallerIsNotStartedAgain() {
    assertThat(onInstances(1, locker -> abandoned(claim(locker)))).isEmpty();

    assertThat(onInstances(2, this::claim)).containsExactlyInAnyOrder("b", "c");
    assertThat(started).containsExactly("a", "b", "c");
  }
}
