// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.faults.SkippableClock;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Lockers with separate connections, as in several processes, are served in FIFO order. */
@ExtendWith(RedisExtension.class)
class FairnessTest {

  private static final Duration HOUR = Duration.ofHours(1);
  private static final LockOptions OPTIONS = LockOptions.of(HOUR).waitAtMost(HOUR);

  private final SkippableClock clock = new SkippableClock();

  @RegisterExtension private final Lockers lockers = new Lockers();

  private final RedisServer server;

  FairnessTest(RedisServer server) {
    this.server = server;
  }

  private ReactiveLocker lockerOnClock() {
    RedisLockStore store = RedisLockStore.create(lockers.client(), RedisURI.create(server.uri()));
    return lockers.build(ReactiveLocker.builder(store).timer(clock).commandTimeout(HOUR));
  }

  /** Returns the hash's entries as waiting times. Its other fields have an expiry of zero. */
  private List<Long> minutesInQueue() {
    return ((List<?>) server.command("HVALS", "order:queue"))
        .stream()
            .map(value -> value.toString().split(" ", -1))
            .filter(entry -> !entry[1].equals("0"))
            .map(entry -> System.currentTimeMillis() - Long.parseLong(entry[0]) / 1_000)
            .map(millis -> Duration.ofMillis(millis).toMinutes())
            .toList();
  }

  static List<LockOptions> modes() {
    return List.of(OPTIONS.fair(true), OPTIONS.fair(true).fenced(true), OPTIONS.permits(2));
  }

  @ParameterizedTest
  @MethodSource("modes")
  void waitersOfDifferentLockersAreServedInFifoOrder(LockOptions options) {
    List<Lock> holders = new ArrayList<>();
    for (int i = 0; i < options.permits(); i++) {
      holders.add(get(lockers.on(server.uri()).acquire("order", options)));
    }
    List<CompletableFuture<Lock>> waiters = new ArrayList<>();
    for (int i = 1; i <= 5; i++) {
      waiters.add(lockerOnClock().acquire("order", options).toFuture());
      await().until(() -> minutesInQueue().size() == waiters.size());
      // A delayed attempt moves its waiter back by the delay, so arrivals have to be far apart.
      clock.skip(Duration.ofMinutes(2));
      await()
          .untilAsserted(
              () ->
                  assertThat(minutesInQueue())
                      .hasSameSizeAs(waiters)
                      .doesNotContain(0L)
                      .doesNotHaveDuplicates());
    }

    for (CompletableFuture<Lock> waiter : waiters) {
      get(holders.remove(0).release());
      holders.add(waiter.orTimeout(LIMIT.toSeconds(), TimeUnit.SECONDS).join());
      assertThat(waiters.stream().filter(CompletableFuture::isDone))
          .hasSize(waiters.indexOf(waiter) + 1);
    }
    holders.forEach(lock -> get(lock.release()));
    assertThat(server.commandAsLong("EXISTS", "order", "order:queue", "order:shared")).isZero();
  }

  @Test
  void overlappingReadersOfOtherProcessDoNotStarveWriter() {
    ReactiveLocker readers = lockers.on(server.uri());
    Mono<Long> read =
        readers.withLock(
            "catalog", OPTIONS.shared(true), lock -> Mono.delay(Duration.ofMillis(30)));
    List<Disposable> reading = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      reading.add(Mono.delay(Duration.ofMillis(4 * i)).then(read).repeat().subscribe());
    }
    await().atMost(LIMIT).until(() -> server.commandAsLong("ZCARD", "catalog:shared") > 1);

    Lock writer = get(lockers.on(server.uri()).acquire("catalog", OPTIONS));

    assertThat(writer.isValid()).isTrue();
    get(writer.release());
    reading.forEach(Disposable::dispose);
  }
}
