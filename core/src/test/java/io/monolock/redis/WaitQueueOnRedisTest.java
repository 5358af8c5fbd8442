// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.test.CommandRecorder;
import io.monolock.test.RecordedCommand;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.retry.Retry;

/**
 * Waiters are woken, take turns and send almost no commands. The two lockers stand for two
 * processes, and their waiters almost never poll.
 */
@ExtendWith(RedisExtension.class)
class WaitQueueOnRedisTest {

  private static final String KEY = "hot";
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(60))
          .waitAtMost(Duration.ofSeconds(60))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofHours(1)));

  private RedisServer server;
  private RedisClient client;
  private ReactiveLocker one;
  private ReactiveLocker other;

  @BeforeEach
  void createLockers(RedisServer sharedServer) {
    server = sharedServer;
    client = RedisClient.create();
    one = locker();
    other = locker();
  }

  private ReactiveLocker locker() {
    return ReactiveLocker.builder(RedisLockStore.create(client, RedisURI.create(server.uri())))
        .commandTimeout(Duration.ofSeconds(20)) // so that a slow machine does not cause timeouts
        .build();
  }

  @AfterEach
  void close() {
    Mono.when(one.close(), other.close()).block();
    client.shutdown();
    server.command("FLUSHALL");
  }

  private static AtomicReference<Lock> startWaiter(ReactiveLocker locker) {
    AtomicReference<Lock> acquired = new AtomicReference<>();
    locker.acquire(KEY, OPTIONS).subscribe(acquired::set, e -> {});
    return acquired;
  }

  private long info(String section, String name) {
    return server
        .commandAsString("INFO", section)
        .lines()
        .filter(line -> line.startsWith(name + ":"))
        .mapToLong(line -> Long.parseLong(line.substring(name.length() + 1).trim()))
        .sum();
  }

  private long commands() {
    return info("stats", "total_commands_processed");
  }

  private void awaitTracked() {
    await().until(() -> info("stats", "tracking_total_keys") >= 1);
  }

  static Stream<Arguments> waysToFreeKey() {
    return Stream.of(
        way("a release", test -> test.held.release().block()),
        way("an administrator's DEL", test -> test.server.command("DEL", KEY)),
        way("an expiry", test -> test.server.command("PEXPIRE", KEY, "50")),
        way("FLUSHALL", test -> test.server.command("FLUSHALL")),
        way(
            "a takeover that expires",
            test -> {
              test.server.command("SET", KEY, "another client", "PX", "50");
            }));
  }

  private static Arguments way(String name, Consumer<WaitQueueOnRedisTest> way) {
    return Arguments.argumentSet(name, way);
  }

  private Lock held;

  @ParameterizedTest
  @MethodSource("waysToFreeKey")
  void firstWaiterIsNotifiedWhenKeyIsFreed(Consumer<WaitQueueOnRedisTest> way) {
    held = one.acquire(KEY, OPTIONS).block();
    AtomicReference<Lock> acquired = startWaiter(other);
    awaitTracked();

    way.accept(this);

    await().until(() -> acquired.get() != null);
    acquired.get().release().block();
  }

  @Test
  void releaseImmediatelyAfterRefusalIsNotMissed() {
    for (int i = 0; i < 200; i++) {
      Lock lock = one.acquire(KEY, OPTIONS).block();
      AtomicReference<Lock> acquired = startWaiter(other);
      lock.release().block();
      await().pollInterval(Duration.ofMillis(1)).until(() -> acquired.get() != null);

      acquired.get().release().block();
    }
  }

  /** Acquires and releases the lock repeatedly, as fast as possible. */
  private static Mono<Void> worker(
      ReactiveLocker locker, int times, LockOptions options, Runnable body) {
    return Flux.range(0, times)
        .concatMap(i -> locker.withLock(KEY, options, lock -> Mono.fromRunnable(body)), 1)
        .then();
  }

  @Test
  void localHandoffsSendAlmostNoCommands() {
    int workers = 64;
    int times = 50;
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger violations = new AtomicInteger();
    Runnable body =
        () -> {
          if (inside.incrementAndGet() != 1) {
            violations.incrementAndGet();
          }
          inside.decrementAndGet();
        };
    worker(one, 10, OPTIONS, body).block();
    long before = commands();

    Flux.range(0, workers)
        .flatMap(i -> worker(one, times, OPTIONS, body), workers)
        .blockLast(Duration.ofSeconds(60));

    assertThat(violations).hasValue(0);
    assertThat((double) (commands() - before) / (workers * times)).isLessThan(0.1);
  }

  @Test
  void contendingProcessesBothMakeProgress() throws InterruptedException {
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger violations = new AtomicInteger();
    List<CountDownLatch> served = List.of(new CountDownLatch(1_000), new CountDownLatch(1_000));
    List<ReactiveLocker> lockers = List.of(one, other);
    List<Disposable> workers = new ArrayList<>();
    for (int i = 0; i < 16; i++) {
      CountDownLatch mine = served.get(i % 2);
      Runnable body =
          () -> {
            if (inside.incrementAndGet() != 1) {
              violations.incrementAndGet();
            }
            inside.decrementAndGet();
            mine.countDown();
          };
      workers.add(
          worker(lockers.get(i % 2), Integer.MAX_VALUE, OPTIONS, body)
              .subscribe(nothing -> {}, e -> violations.incrementAndGet()));
    }

    for (CountDownLatch turns : served) {
      assertThat(turns.await(60, TimeUnit.SECONDS)).isTrue();
    }
    workers.forEach(Disposable::dispose);

    assertThat(violations).hasValue(0);
  }

  @Test
  @Tag("thorough")
  void thousandWaitersSendAlmostNoCommands() {
    held = one.acquire(KEY, OPTIONS).block();
    LockOptions defaultRetry =
        LockOptions.of(Duration.ofSeconds(20)).waitAtMost(Duration.ofSeconds(60));
    Flux.range(0, 1_000)
        .flatMap(i -> other.acquire(KEY, defaultRetry), 1_000)
        .subscribe(lock -> {}, e -> {});
    awaitTracked();

    try (CommandRecorder recorder = CommandRecorder.of(server)) {
      // The backoff reaches its maximum, less a jitter of up to half a second, after five retries.
      await().until(() -> recorder.commands("evalsha").size() >= 6);
      long begun = System.nanoTime();
      CommandRecorder.Mark steady = recorder.mark();

      await().pollDelay(Duration.ofSeconds(3)).until(() -> true);

      List<RecordedCommand> commands = recorder.since(steady);
      double seconds = (System.nanoTime() - begun) / 1e9;
      long attempts = commands.stream().filter(sent -> sent.name().equals("evalsha")).count();
      long readings = commands.stream().filter(sent -> sent.name().equals("info")).count();
      assertThat((double) attempts).isLessThanOrEqualTo(2 * seconds + 2);
      assertThat((double) readings).isLessThanOrEqualTo(seconds + 1);
      // An attempt reads the key and its TTL.
      assertThat(commands).hasSize((int) (3 * attempts + readings));
    }
  }

  @Test
  void waiterIsNotifiedAfterAReconnect() {
    held = one.acquire(KEY, OPTIONS).block();
    AtomicReference<Lock> acquired = startWaiter(other);
    awaitTracked();

    server.command("CLIENT", "KILL", "TYPE", "normal");
    await().until(() -> info("clients", "tracking_clients") == 1);
    awaitTracked();
    held.release().block();

    await().until(() -> acquired.get() != null);
  }
}
