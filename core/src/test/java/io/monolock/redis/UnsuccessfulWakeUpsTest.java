// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.LockKeys;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.util.retry.Retry;

/** Notifications that lead to no grant cause few attempts, and none is dropped. */
class UnsuccessfulWakeUpsTest {

  private static final Duration PERIOD = Duration.ofMillis(100);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(60))
          .waitAtMost(LIMIT)
          .retry(Retry.fixedDelay(Long.MAX_VALUE, PERIOD));

  @RegisterExtension private final Lockers lockers = new Lockers();

  private static long attempts(RedisServer server) {
    return server
        .commandAsString("INFO", "commandstats")
        .lines()
        .filter(line -> line.startsWith("cmdstat_evalsha:"))
        .mapToLong(line -> Long.parseLong(line.replaceFirst(".*:calls=(\\d+),.*", "$1")))
        .sum();
  }

  /** Redis tracks key names regardless of their database. */
  @Test
  @Tag("thorough")
  void writesToTheSameNameInAnotherDatabaseCauseFewAttempts() {
    RedisServer server = lockers.closing(RedisServer.start());
    ReactiveLocker locker = lockers.on(server.uri());
    ReactiveLocker other = lockers.on(server.uri());
    Lock held = get(locker.acquire("order:1", OPTIONS));
    CompletableFuture<Lock> waiter = other.acquire("order:1", OPTIONS).toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                server
                    .commandAsString("INFO", "stats")
                    .matches("(?s).*tracking_total_keys:[1-9].*"));
    RedisURI another = RedisURI.create(server.uri());
    another.setDatabase(1);

    long before = attempts(server);
    long begun = System.nanoTime();
    try (StatefulRedisConnection<String, String> writer = lockers.client().connect(another)) {
      while (System.nanoTime() - begun < TimeUnit.SECONDS.toNanos(4)) {
        writer.sync().incr("order:1");
      }
    }
    long planned = (System.nanoTime() - begun) / PERIOD.toNanos() + 1;

    assertThat(attempts(server) - before).isBetween(planned / 4, 64 + 2 * planned);
    assertThat(get(held.release())).isTrue();
    assertThat(waiter).succeedsWithin(LIMIT);
  }

  @Test
  void waiterWithATokenIsNotWokenAgainBeforeItsNextAttempt() {
    WakeUps wakeUps = new WakeUps();
    AtomicInteger woken = new AtomicInteger();
    wakeUps
        .of(LockKeys.of("order:1"), RedisStoreTestBase.BOB, new String[] {"order:1"}, () -> false)
        .subscribe(any -> woken.incrementAndGet());

    wakeUps.onInvalidated("order:1");
    wakeUps.onInvalidated("order:1");

    assertThat(woken).hasValue(1);
  }

  @Test
  void noNotificationIsDropped() {
    WakeUps wakeUps = new WakeUps();
    LockKeys keys = LockKeys.of("order:1");
    AtomicInteger woken = new AtomicInteger();
    wakeUps
        .of(keys, null, new String[] {"order:1"}, () -> false)
        .subscribe(any -> woken.incrementAndGet());

    for (int i = 0; i < 1_000; i++) {
      wakeUps.onInvalidated("order:1");
    }

    assertThat(woken).hasValue(1_000);
  }
}
