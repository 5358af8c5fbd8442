// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import static io.monolock.reactor.LockOperators.lockEach;
import static io.monolock.reactor.LockOperators.locked;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.CommandRecorder;
import io.monolock.test.DroppedSignals;
import io.monolock.test.RecordedCommand;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

@ExtendWith({RedisExtension.class, DroppedSignals.class})
@Tag("thorough")
class AdapterOnRedisTest {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(10));

  private final RedisServer server;
  private final List<RedisClient> clients = new ArrayList<>();
  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private ReactiveLocker locker;

  AdapterOnRedisTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void open() {
    locker = newLocker();
  }

  private ReactiveLocker newLocker() {
    RedisClient client = RedisClient.create(server.uri());
    clients.add(client);
    ReactiveLocker created =
        ReactiveLocker.builder(RedisLockStore.create(client)).commandTimeout(TIMEOUT).build();
    lockers.add(created);
    created
        .withLock("warm up", OPTIONS, lock -> Mono.empty())
        .block(TIMEOUT); // opens the connection in advance
    return created;
  }

  @AfterEach
  void close() {
    lockers.forEach(created -> created.close().block(TIMEOUT));
    clients.forEach(client -> client.shutdown(0, 0, TimeUnit.SECONDS));
  }

  private List<?> keys() {
    return (List<?>) server.command("KEYS", "*");
  }

  private void awaitNoKeys() {
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(keys()).isEmpty());
  }

  @Test
  void nestedScopeOnHeldKeysSendsNoCommand() {
    ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      CommandRecorder.Mark[] marks = new CommandRecorder.Mark[1];
      Mono<List<RecordedCommand>> inner =
          reentrant.withLock(
              List.of("a", "b"),
              OPTIONS,
              lock ->
                  Mono.fromCallable(() -> recorder.since(marks[0]))
                      .subscribeOn(Schedulers.boundedElastic()));
      Mono<Void> mark =
          Mono.<Void>fromRunnable(() -> marks[0] = recorder.mark())
              .subscribeOn(Schedulers.boundedElastic());

      List<RecordedCommand> sent =
          reentrant
              .withLock(List.of("a", "b", "c"), OPTIONS, lock -> mark.then(inner))
              .block(TIMEOUT);

      assertThat(sent).isEmpty();
      assertThat(recorder.since(marks[0])).isNotEmpty(); // the release of the outer scope
    }
    awaitNoKeys();
  }

  @Test
  void deadlockedFlowsFailAfterWaitAtMost() {
    ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
    AtomicInteger ready = new AtomicInteger();

    List<String> outcomes =
        Flux.merge(lockInOrder(reentrant, "a", "b", ready), lockInOrder(reentrant, "b", "a", ready))
            .collectList()
            .block(TIMEOUT);

    assertThat(outcomes).hasSize(2).contains("LockNotAcquiredException");
    awaitNoKeys();
  }

  private Mono<String> lockInOrder(
      ReactiveLocker reentrant, String first, String second, AtomicInteger ready) {
    LockOptions limited = OPTIONS.waitAtMost(Duration.ofSeconds(2));
    Mono<String> inner =
        reentrant.withLock(List.of(first, second), limited, lock -> Mono.just("both"));
    Mono<Long> bothHoldFirstKey =
        Flux.interval(Duration.ofMillis(5)).filter(any -> ready.get() == 2).next();
    return reentrant
        .withLock(
            first,
            OPTIONS,
            lock -> Mono.fromRunnable(ready::incrementAndGet).then(bothHoldFirstKey).then(inner))
        .onErrorResume(e -> Mono.just(e.getClass().getSimpleName()));
  }

  /** The two lockers stand for two processes that work on the same keys. */
  @Test
  void lockEachIsExclusiveAcrossProcessesAndOrderedPerKey() {
    ReactiveLocker other = newLocker();
    Map<Integer, AtomicInteger> inFlight = new ConcurrentHashMap<>();
    AtomicInteger maxInFlight = new AtomicInteger();

    Flux<Integer> one = results(locker, inFlight, maxInFlight);
    Flux<Integer> two = results(other, inFlight, maxInFlight);
    List<List<Integer>> both =
        Flux.merge(one.collectList(), two.collectList()).collectList().block(TIMEOUT);

    for (List<Integer> results : both) {
      assertThat(results).hasSize(200);
      for (int key = 0; key < 5; key++) {
        int wanted = key;
        assertThat(results.stream().filter(number -> number % 5 == wanted)).isSorted();
      }
    }
    assertThat(maxInFlight).hasValue(1);
    awaitNoKeys();
  }

  private Flux<Integer> results(
      ReactiveLocker processLocker,
      Map<Integer, AtomicInteger> inFlight,
      AtomicInteger maxInFlight) {
    return Flux.range(0, 200)
        .transform(
            lockEach(
                processLocker,
                number -> "key:" + number % 5,
                OPTIONS.waitAtMost(TIMEOUT),
                number ->
                    Mono.defer(
                        () -> {
                          AtomicInteger count =
                              inFlight.computeIfAbsent(number % 5, key -> new AtomicInteger());
                          maxInFlight.accumulateAndGet(count.incrementAndGet(), Math::max);
                          return Mono.delay(Duration.ofMillis(1))
                              .map(any -> number)
                              .doOnNext(any -> count.decrementAndGet());
                        }),
                3));
  }

  @Test
  void cancelAtRandomTimeLeavesNoKey() {
    ReactiveLocker reentrant = ReentrantLocker.wrap(locker);
    Leadership[] leaderships = new Leadership[300];
    for (int i = 0; i < leaderships.length; i++) {
      int round = i;
      leaderships[i] = Leadership.of(locker, "leader:" + i, OPTIONS);
      Flux<?> each =
          Flux.range(0, 100)
              .transform(
                  lockEach(
                      locker,
                      number -> "each:" + round + ":" + number % 7,
                      OPTIONS,
                      number -> round % 2 == 0 ? Mono.never() : Mono.delay(Duration.ofMillis(1)),
                      4));
      Mono<?> nested =
          reentrant.withLock(
              "outer:" + i,
              OPTIONS,
              lock ->
                  reentrant.withLock(
                      List.of("outer:" + round, "inner:" + round), OPTIONS, in -> Mono.never()));
      Mono<?> single = Mono.never().transformDeferred(locked(locker, "single:" + i, OPTIONS));
      Flux<?> led = leaderships[i].whileLeader(Flux.never());

      Disposable all =
          Flux.merge(each, nested, single, led).subscribe(any -> {}, Throwable::printStackTrace);
      Mono.delay(Duration.ofNanos(ThreadLocalRandom.current().nextLong(5_000_000)))
          .doOnNext(any -> all.dispose())
          .block(TIMEOUT);
    }

    awaitNoKeys();
    assertThat(leaderships).noneMatch(Leadership::isLeader);
  }

  @Test
  void anotherInstanceTakesOverWhenLeaderCancels() {
    Set<Integer> led = ConcurrentHashMap.newKeySet();
    List<Leadership> instances = new ArrayList<>();
    List<Disposable> running = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      int instance = i;
      Leadership leadership = Leadership.of(newLocker(), "leader", OPTIONS);
      instances.add(leadership);
      running.add(
          leadership
              .whileLeader(Flux.never().doOnSubscribe(any -> led.add(instance)))
              .subscribe(any -> {}, Throwable::printStackTrace));
    }
    await().atMost(TIMEOUT).until(() -> instances.stream().anyMatch(Leadership::isLeader));
    Leadership first = instances.stream().filter(Leadership::isLeader).findFirst().orElseThrow();

    running.get(instances.indexOf(first)).dispose();

    await()
        .atMost(TIMEOUT)
        .until(() -> led.size() > 1 && instances.stream().anyMatch(Leadership::isLeader));
    assertThat(first.isLeader()).isFalse();
    running.forEach(Disposable::dispose);
    awaitNoKeys();
  }

  @Test
  void jobRunsOncePerPeriodAcrossThreeInstances() {
    Duration period = Duration.ofHours(1);
    List<Leadership> instances =
        List.of(
            Leadership.of(newLocker(), "nightly", OPTIONS),
            Leadership.of(newLocker(), "nightly", OPTIONS),
            Leadership.of(newLocker(), "nightly", OPTIONS));
    for (int tick = 0; tick < 20; tick++) {
      List<String> runs =
          Flux.fromIterable(instances)
              .flatMap(instance -> instance.oncePer(period, Mono.just("ran")))
              .collectList()
              .block(TIMEOUT);

      assertThat(runs).containsExactly("ran");
      assertThat(server.commandAsLong("PTTL", "nightly"))
          .isBetween(Duration.ofMinutes(25).toMillis(), Duration.ofMinutes(30).toMillis());
      server.command("DEL", "nightly"); // simulates the expiry after half of the period
    }
  }
}
