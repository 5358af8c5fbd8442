// SPDX-License-Identifier: Apache-2.0
package io.monolock.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.interop.ThirdPartyClient.Counts;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Third-party clients and a locker contend for the same keys for a minute. The locker uses a key
 * prefix, and the clients use the full key. Each holder checks in Redis that there is no other
 * holder, and increments a counter with a read and a write that only the lock protects.
 */
@Tag("thorough")
class ThirdPartyClientsTest {

  private static final Duration TIME = Duration.ofSeconds(Long.getLong("interop.seconds", 60));
  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final LockOptions OPTIONS =
      LockOptions.of(Duration.ofSeconds(20)).waitAtMost(Duration.ofSeconds(30));
  private static final String PREFIX = "lock:";
  private static final List<String> KEYS = List.of("order:1", "order:2");

  private static final Map<ThirdPartyClient, Counts> OTHERS = new EnumMap<>(ThirdPartyClient.class);
  private static Counts ours = new Counts(0, 0, 0);
  private static long counted;
  private static List<String> remainingKeys = List.of();

  @BeforeAll
  static void contend() {
    Map<ThirdPartyClient, List<String>> commands = new EnumMap<>(ThirdPartyClient.class);
    for (ThirdPartyClient other : ThirdPartyClient.values()) {
      other.command().ifPresent(command -> commands.put(other, command));
    }
    RedisClient client = RedisClient.create();
    try (RedisServer server = RedisServer.start()) {
      long until = System.currentTimeMillis() + (commands.isEmpty() ? 0 : TIME.toMillis());
      Map<ThirdPartyClient, Process> processes = new EnumMap<>(ThirdPartyClient.class);
      commands.forEach(
          (other, command) ->
              processes.put(
                  other,
                  ThirdPartyClient.start(
                      command, server.port(), until, KEYS.stream().map(PREFIX::concat).toList())));
      RedisURI uri = RedisURI.create(server.uri());
      RedisCommands<String, String> redis = client.connect(uri).sync();
      ReactiveLocker locker =
          ReactiveLocker.create(RedisLockStore.builder(client, uri).keyPrefix(PREFIX).build());
      ours =
          KEYS.stream()
              .map(key -> CompletableFuture.supplyAsync(() -> contend(locker, redis, key, until)))
              .toList()
              .stream()
              .map(CompletableFuture::join)
              .reduce(new Counts(0, 0, 0), Counts::plus);
      processes.forEach((other, process) -> OTHERS.put(other, ThirdPartyClient.counts(process)));
      locker.close().block(LIMIT);
      counted =
          KEYS.stream()
              .map(key -> redis.get("count of " + PREFIX + key))
              .mapToLong(count -> count == null ? 0 : Long.parseLong(count))
              .sum();
      remainingKeys = redis.keys(PREFIX + "*");
    } finally {
      client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    }
  }

  /** Does the same as {@code contend.js}. */
  private static Counts contend(
      ReactiveLocker locker, RedisCommands<String, String> redis, String key, long until) {
    String fullKey = PREFIX + key;
    long held = 0;
    long waited = 0;
    long overlaps = 0;
    while (System.currentTimeMillis() < until) {
      waited += redis.exists(fullKey);
      Lock lock = locker.acquire(key, OPTIONS).block(LIMIT);
      overlaps += redis.incr("holders of " + fullKey) == 1 ? 0 : 1;
      String count = redis.get("count of " + fullKey);
      pause(3);
      redis.set(
          "count of " + fullKey, Long.toString(count == null ? 1 : Long.parseLong(count) + 1));
      redis.decr("holders of " + fullKey);
      held++;
      if (!lock.release().block(LIMIT)) {
        throw new AssertionError(key + " was no longer ours");
      }
      pause(5);
    }
    return new Counts(held, waited, overlaps);
  }

  /** Simulates work, both under the lock and between acquisitions. */
  private static void pause(int maxMillis) {
    try {
      TimeUnit.MICROSECONDS.sleep(ThreadLocalRandom.current().nextInt(maxMillis * 1_000));
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @ParameterizedTest
  @EnumSource
  void clientAndLockerBothProgressWithoutOverlap(ThirdPartyClient other) {
    assumeTrue(OTHERS.containsKey(other), () -> other + " is skipped: " + other.requirements());
    for (Counts counts : List.of(OTHERS.get(other), ours)) {
      assertThat(counts.held()).isGreaterThan(TIME.toSeconds());
      assertThat(counts.waited()).isGreaterThan(TIME.toSeconds() / 2);
      assertThat(counts.overlaps()).isZero();
    }
  }

  @Test
  void noIncrementIsLostAndNoKeyIsLeft() {
    assertThat(counted)
        .isEqualTo(
            Stream.concat(Stream.of(ours), OTHERS.values().stream()).mapToLong(Counts::held).sum());
    assertThat(remainingKeys).isEmpty();
  }
}
