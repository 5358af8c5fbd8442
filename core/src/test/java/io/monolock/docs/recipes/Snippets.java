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
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;
import reactor.util.context.Context;

/** Runs the cache and work item recipes, with a locker per instance. */
class Snippets {

  private static final Duration WORK = Duration.ofSeconds(1);
  private static final Logger log = LoggerFactory.getLogger(Snippets.class);

  private final VirtualTimeScheduler time = VirtualTimeScheduler.create();
  private final ScriptedStore store = new ScriptedStore(InMemoryLockStore.create(time));
  private final Map<Long, String> cache = new HashMap<>();
  private final List<String> started = new ArrayList<>();
  private final List<String> finished = new ArrayList<>();
  private Mono<String> reply = Mono.just("9.99");

  @BeforeEach
  void useVirtualTime() {
    VirtualTimeScheduler.set(time);
  }

  @AfterEach
  void useRealTime() {
    VirtualTimeScheduler.reset();
  }

  private ReactiveLocker newInstance() {
    return ReactiveLocker.builder(store).timer(time).publishOn(time).build();
  }

  private List<String> onInstances(int count, Function<ReactiveLocker, Mono<String>> recipe) {
    return resultsOf(Flux.range(0, count).flatMap(instance -> recipe.apply(newInstance())));
  }

  private List<String> resultsOf(Flux<String> calls) {
    CompletableFuture<List<String>> results = calls.collectList().toFuture();
    time.advanceTimeBy(Duration.ofSeconds(15));
    assertThat(results).isCompleted();
    return results.join();
  }

  private Mono<String> work(String name) {
    return Mono.just(name).doOnNext(started::add).delayElement(WORK, time).doOnNext(finished::add);
  }

  /** The recipe's bean on one instance. */
  private final class Prices {
    private final ReactiveLocker locker;

    Prices(ReactiveLocker locker) {
      this.locker = locker;
    }

    private final Map<Long, Mono<String>> fetches = new ConcurrentHashMap<>();

    Mono<String> price(long id) {
      return cached(id).switchIfEmpty(Mono.defer(() -> fetches.computeIfAbsent(id, this::share)));
    }

    private Mono<String> share(long id) {
      Mono<String> fetch =
          cached(id).switchIfEmpty(fetchAndCache(id)).timeout(Duration.ofSeconds(5));
      return locker
          .withLock("fetch:price:" + id, fetch)
          .doOnError(LockStoreException.class, outage -> log.warn("No lock", outage))
          .onErrorResume(LockStoreException.class, outage -> fetch)
          .doOnTerminate(() -> fetches.remove(id))
          .contextWrite(firstCaller -> Context.empty())
          .cache();
    }
  }

  private Mono<String> cached(long id) {
    return Mono.fromSupplier(() -> cache.get(id));
  }

  private Mono<String> fetchAndCache(long id) {
    return work("fetch").then(Mono.defer(() -> reply)).doOnNext(price -> cache.put(id, price));
  }

  private Mono<String> cachedPrice(ReactiveLocker locker) {
    return new Prices(locker).price(42);
  }

  private static Mono<String> outcomeOf(Mono<String> call) {
    return call.onErrorResume(error -> Mono.just(error.getClass().getSimpleName()));
  }

  @Test
  void instancesFetchValueOnce() {
    assertThat(onInstances(3, this::cachedPrice)).containsExactly("9.99", "9.99", "9.99");
    assertThat(started).hasSize(1);
  }

  @Test
  void fetchSurvivesCallersThatGiveUp() {
    Prices prices = new Prices(newInstance());

    List<String> served = resultsOf(abandoned(prices.price(42)).repeat(4));

    assertThat(served).isNotEmpty().containsOnly("9.99");
    assertThat(started).hasSize(1);
  }

  @Test
  void callersShareFailureAndLaterCallerRetries() {
    Prices prices = new Prices(newInstance());
    reply = Mono.error(new IllegalStateException("The supplier is down"));

    assertThat(resultsOf(Flux.range(0, 50).flatMap(caller -> outcomeOf(prices.price(42)))))
        .hasSize(50)
        .containsOnly("IllegalStateException");
    assertThat(started).hasSize(1);

    reply = Mono.just("9.99");
    assertThat(resultsOf(prices.price(42).flux())).containsExactly("9.99");
  }

  @Test
  void fetchThatHangsTimesOut() {
    reply = Mono.never();

    assertThat(onInstances(1, locker -> outcomeOf(cachedPrice(locker))))
        .containsExactly("TimeoutException");
  }

  @Test
  void fetchDoesNotSeeContextOfFirstCaller() {
    reply = Mono.deferContextual(context -> Mono.just(context.getOrDefault("user", "nobody")));

    assertThat(onInstances(1, locker -> cachedPrice(locker).contextWrite(Context.of("user", "a"))))
        .containsExactly("nobody");
  }

  @Test
  void eachInstanceFetchesDuringOutage() {
    store.always(StoreOperation.ACQUIRE, ScriptedStore.fails(Reason.UNAVAILABLE, true));

    assertThat(onInstances(2, this::cachedPrice)).containsExactly("9.99", "9.99");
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
