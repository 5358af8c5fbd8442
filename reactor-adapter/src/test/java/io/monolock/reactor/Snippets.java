// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.lockEach;
import static io.monolock.reactor.LockOperators.locked;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisClient;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.StoreProblem;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;

/** Runs the examples of this module's manual pages and Javadoc. */
@ExtendWith(RedisExtension.class)
class Snippets {

  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Duration ttl = Duration.ofSeconds(30);
  private final LockOptions options = LockOptions.of(ttl);
  private final RedisServer server;
  private RedisClient client;
  private ReactiveLocker locker;

  Snippets(RedisServer server) {
    this.server = server;
  }

  private record Invoice(String order) {}

  private record Report(String text) {}

  private record Row(int number) {}

  private record Event(int number) {}

  private record Order(String key) {}

  @BeforeEach
  void open() {
    client = RedisClient.create(server.uri());
    locker = ReactiveLocker.builder(RedisLockStore.create(client)).commandTimeout(TIMEOUT).build();
    locker.inspect("warm up").block(TIMEOUT); // opens the connection in advance
  }

  @AfterEach
  void close() {
    locker.close().block(TIMEOUT);
    client.shutdown(0, 0, TimeUnit.SECONDS);
  }

  /** An application class that uses a locker. */
  private record Orders(ReactiveLocker locker) {
    Mono<Invoice> pay(String order) {
      return locker.withLock(order, Mono.just(new Invoice(order)));
    }
  }

  @Test
  void inMemoryLockerStartsEmpty() {
    ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());

    assertThat(locker.inspect("order:42").blockOptional(TIMEOUT)).isEmpty();
    locker.close().block(TIMEOUT);
  }

  @Test
  void serviceLocksOnTestServer() {
    try (RedisServer server = RedisServer.start()) {
      RedisLockStore store = RedisLockStore.create(server.uri());
      store.warmUp().block(); // On a slow machine, connecting can outlast a call's timeout.
      ReactiveLocker locker = ReactiveLocker.create(store);

      assertThat(new Orders(locker).pay("order:42").block()).isNotNull();
      locker.close().block();
    }
  }

  @Test
  void waitTimesOutInVirtualTime() {
    StepVerifier.withVirtualTime(
            () -> {
              ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
              Orders orders = new Orders(locker);
              return locker.withLock("order:42", orders.pay("order:42"));
            })
        .expectSubscription()
        .thenAwait(Duration.ofSeconds(10))
        .verifyError(LockNotAcquiredException.class);
  }

  @Test
  void forceReleaseSimulatesLoss() {
    Mono<Boolean> work = locker.forceRelease("order:42").then(Mono.never());

    StepVerifier.create(locker.withLock("order:42", Duration.ofSeconds(1), work))
        .verifyError(LockLostException.class);
  }

  @Test
  void lockExceptionsCanBeConstructed() {
    Set<String> keys = Set.of("order:42");
    Duration waited = Duration.ofSeconds(10);
    Duration retryAfter = Duration.ofSeconds(5);

    List<LockException> errors =
        List.of(
            new LockNotAcquiredException(keys, 3, waited, retryAfter),
            new LockLostException(keys, LockLostException.Reason.TAKEN),
            new LockStoreException(keys, StoreProblem.Reason.UNAVAILABLE, true, "no Redis", null),
            new LockerClosedException(keys));

    assertThat(errors).allMatch(error -> error.keys().equals(keys));
  }

  @Test
  void lockedOperatorWrapsMonoAndFlux() {
    Mono<Invoice> render = Mono.just(new Invoice("order:42"));
    Flux<Row> export = Flux.just(new Row(1), new Row(2));

    Mono<Invoice> invoice = render.transformDeferred(locked(locker, "order:42", ttl));
    Flux<Row> rows = export.transformDeferred(locked(locker, "export", ttl));

    assertThat(invoice.block(TIMEOUT)).isEqualTo(new Invoice("order:42"));
    assertThat(rows.collectList().block(TIMEOUT)).hasSize(2);
  }

  @Test
  void lockEachProcessesEveryElement() {
    Flux<Order> orders = Flux.just(new Order("order:1"), new Order("order:2"));

    Flux<Invoice> invoices =
        orders.transform(lockEach(locker, Order::key, options, order -> format(order), 8));

    StepVerifier.create(invoices).expectNextCount(2).expectComplete().verify(TIMEOUT);
  }

  private static Mono<Invoice> format(Order order) {
    return Mono.just(new Invoice(order.key()));
  }

  @Test
  void requireFailsOutsideScopeAndSucceedsInside() {
    AtomicInteger written = new AtomicInteger();
    Mono<Void> write = Mono.fromRunnable(written::incrementAndGet);

    Mono<Void> debit = CurrentLock.require("account:1").then(write);

    assertThatThrownBy(() -> debit.block(TIMEOUT)).isInstanceOf(IllegalStateException.class);
    debit.transformDeferred(locked(locker, "account:1", ttl)).block(TIMEOUT);
    assertThat(written).hasValue(1);
  }

  @Test
  void reentrantLockerAllowsNesting() {
    Mono<Invoice> render = Mono.just(new Invoice("order:42"));

    ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
    Mono<Invoice> invoice =
        reentrant.withLock("order:42", ttl, reentrant.withLock("order:42", ttl, render));

    assertThat(invoice.block(TIMEOUT)).isEqualTo(new Invoice("order:42"));
  }

  @Test
  void leaderRunsWork() {
    Flux<Event> events = Flux.just(new Event(1), new Event(2));

    Leadership leadership = Leadership.of(locker, "projection", Duration.ofSeconds(10));
    Flux<Event> applied = leadership.whileLeader(events);

    assertThat(applied.collectList().block(TIMEOUT)).isEqualTo(List.of(new Event(1), new Event(2)));
  }

  @Test
  void leaderHasFencingToken() {
    Leadership leadership = Leadership.of(locker, "projection", options.fenced(true));

    Flux<Long> numbers = leadership.whileLeader(lock -> apply(lock.fencingToken().getAsLong()));

    assertThat(numbers.blockLast(TIMEOUT)).isPositive();
  }

  private static Flux<Long> apply(long fencingToken) {
    return Flux.just(fencingToken);
  }

  @Test
  void hourlyJobRunsAndBlocksSecondRun() {
    Leadership nightly = Leadership.of(locker, "nightly", Duration.ofMinutes(1));
    Mono<Report> report = Mono.just(new Report("done"));

    StepVerifier.withVirtualTime(() -> hourly(nightly, report).take(1))
        .thenAwait(Duration.ofHours(1))
        .expectNextCount(1)
        .expectComplete()
        .verify(TIMEOUT);
    assertThat(nightly.oncePer(Duration.ofHours(1), report).blockOptional(TIMEOUT)).isEmpty();
  }

  @Test
  void hourlyJobContinuesAfterFailure() {
    AtomicInteger runs = new AtomicInteger();
    Mono<Report> report =
        Mono.fromSupplier(
            () -> {
              if (runs.incrementAndGet() == 1) {
                throw new IllegalStateException("no report the first time");
              }
              return new Report("done");
            });

    StepVerifier.withVirtualTime(
            () -> {
              ReactiveLocker locker = ReactiveLocker.create(InMemoryLockStore.create());
              return hourly(Leadership.of(locker, "nightly", ttl), report).take(1);
            })
        .thenAwait(Duration.ofHours(2))
        .expectNextCount(1)
        .expectComplete()
        .verify(TIMEOUT);
    assertThat(runs).hasValue(2);
  }

  private static Flux<Report> hourly(Leadership leadership, Mono<Report> report) {
    InstantSource clock =
        () -> Instant.ofEpochMilli(Schedulers.parallel().now(TimeUnit.MILLISECONDS));

    Duration hour = Duration.ofHours(1);
    Flux<Report> reports =
        Mono.defer(() -> Mono.delay(hour.minusMillis(clock.millis() % hour.toMillis())))
            .then(leadership.oncePer(hour, report))
            .doOnError(error -> log(error))
            .onErrorComplete()
            .repeat();
    return reports;
  }

  @Test
  void hourlyJobRunsOncePerPeriodAcrossStaggeredInstances() {
    AtomicInteger runs = new AtomicInteger();
    Mono<Report> report = Mono.fromRunnable(runs::incrementAndGet);

    StepVerifier.withVirtualTime(
            () -> {
              InMemoryLockStore store = InMemoryLockStore.create();
              return Flux.just(1, 21, 41)
                  .flatMap(minute -> Mono.delay(Duration.ofMinutes(minute)))
                  .map(started -> Leadership.of(ReactiveLocker.create(store), "nightly", ttl))
                  .flatMap(leadership -> hourly(leadership, report));
            })
        .thenAwait(Duration.ofHours(10).plusMinutes(59))
        .thenCancel()
        .verify(TIMEOUT);

    assertThat(runs).hasValue(10);
  }

  private static void log(Throwable e) {
    assertThat(e).isNotNull();
  }

  @Test
  void changesEmitLeadershipStatuses() {
    Leadership leadership = Leadership.of(locker, "projection", Duration.ofSeconds(10));

    Flux<Leadership.Status> statuses = leadership.changes().map(Leadership.Change::status);

    StepVerifier.create(statuses)
        .expectNext(Leadership.Status.IDLE)
        .then(() -> leadership.whileLeader(Flux.empty()).blockLast(TIMEOUT))
        .expectNext(Leadership.Status.WAITING, Leadership.Status.LEADING, Leadership.Status.IDLE)
        .thenCancel()
        .verify(TIMEOUT);
  }
}
