// SPDX-License-Identifier: Apache-2.0
package io.monolock.interop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockActivity;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.RedisLockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.util.retry.Retry;

/**
 * Exclusive locks of clients that know nothing of shared keys exclude those that share, and are
 * excluded by them; waiters of ours are woken when such a lock ends.
 */
@ExtendWith(RedisExtension.class)
@DisplayName("G13: shared keys beside exclusive locks of others")
class SharedKeysAndOtherClientsTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final String KEY = "lock:a";
  private static final String TOKEN = "Other_Other_Other_Othe";

  /** Without a wake-up, a waiter would not come back within the limit. */
  private static final LockOptions ALONE =
      LockOptions.of(Duration.ofSeconds(120))
          .waitAtMost(Duration.ofSeconds(100))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofSeconds(90)));

  private static final String DELETE_IF_OWN =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
  private static final String PROLONG_IF_OWN =
      "if redis.call('get', KEYS[1]) == ARGV[1] then"
          + " return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0";

  /** How a client takes a key, prolongs it and frees it; each answers 1 if it did. */
  private enum Client {
    /** {@code SET NX}, and scripts that compare. */
    SET_NX(null, PROLONG_IF_OWN, DELETE_IF_OWN),
    /** As bsm/redislock for Go, which compares the beginning of the value. */
    REDISLOCK(
        null,
        "if string.sub(redis.call('get', KEYS[1]) or '', 1, #ARGV[1]) == ARGV[1] then"
            + " return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0",
        "if string.sub(redis.call('get', KEYS[1]) or '', 1, #ARGV[1]) == ARGV[1] then"
            + " return redis.call('del', KEYS[1]) end return 0"),
    /** As redlock for Node, which looks whether a key exists. */
    REDLOCK(
        "if redis.call('exists', KEYS[1]) == 1 then return 0 end"
            + " redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1",
        "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end"
            + " redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1",
        DELETE_IF_OWN),
    /** The scripts of this library before keys could be shared. */
    BEFORE(before("acquire"), before("extend"), before("release"));

    private final String acquire;
    private final String extend;
    private final String release;

    Client(String acquire, String extend, String release) {
      this.acquire = acquire;
      this.extend = extend;
      this.release = release;
    }

    boolean acquire(RedisServer server) {
      if (acquire == null) {
        return server.command("SET", KEY, TOKEN, "NX", "PX", "60000") != null;
      }
      return this == BEFORE
          ? server.commandAsLong("EVAL", acquire, "1", KEY, TOKEN, "", "60000") > 0
          : server.commandAsLong("EVAL", acquire, "1", KEY, TOKEN, "60000") > 0;
    }

    boolean extend(RedisServer server) {
      return server.commandAsLong("EVAL", extend, "1", KEY, TOKEN, "90000") > 0;
    }

    boolean release(RedisServer server) {
      return server.commandAsLong("EVAL", release, "1", KEY, TOKEN) > 0;
    }
  }

  private static String before(String script) {
    String name = "format1/" + script + ".lua";
    try (InputStream resource = SharedKeysAndOtherClientsTest.class.getResourceAsStream(name)) {
      return new String(resource.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private final RedisServer server;
  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private RedisClient client;
  private ReactiveLocker locker;

  SharedKeysAndOtherClientsTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void createLocker() {
    client = RedisClient.create();
    locker = locker();
  }

  private ReactiveLocker locker() {
    ReactiveLocker created =
        ReactiveLocker.builder(RedisLockStore.create(client, RedisURI.create(server.uri())))
            .commandTimeout(Duration.ofSeconds(10))
            .build();
    lockers.add(created);
    return created;
  }

  @AfterEach
  void close() {
    lockers.forEach(one -> one.close().block(LIMIT));
    client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
  }

  static Stream<Object[]> pairs() {
    return Stream.of(Client.values())
        .flatMap(
            other ->
                Stream.of(ALONE.shared(true), ALONE.permits(3))
                    .map(options -> new Object[] {other, options}));
  }

  private CompletableFuture<Lock> waiter(ReactiveLocker locker, LockOptions options) {
    CompletableFuture<Lock> waiter = locker.acquire(KEY, options).toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                locker.activity().stream()
                    .anyMatch(one -> one.state() == LockActivity.State.WAITING));
    await()
        .atMost(LIMIT)
        .until(() -> !server.commandAsString("INFO", "stats").contains("tracking_total_keys:0"));
    return waiter;
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void theOtherOneHoldsAndThoseThatShareWait(Client other, LockOptions options) {
    assertThat(other.acquire(server)).isTrue();
    assertThat(locker.tryAcquire(KEY, options).blockOptional(LIMIT)).isEmpty();
    assertThat(server.commandAsLong("EXISTS", KEY + ":shared")).isZero();
    CompletableFuture<Lock> one = waiter(locker, options);
    CompletableFuture<Lock> two = waiter(locker(), options);
    assertThat(other.extend(server)).isTrue();

    assertThat(other.release(server)).isTrue();

    assertThat(one).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(two).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(other.acquire(server)).isFalse();
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void thoseThatShareHoldAndTheOtherOneIsKeptOut(Client other, LockOptions options) {
    Lock one = locker.acquire(KEY, options).block(LIMIT);
    Lock two = locker().acquire(KEY, options).block(LIMIT);

    assertThat(other.acquire(server)).isFalse();
    assertThat(other.extend(server)).isFalse();
    assertThat(other.release(server)).isFalse();
    assertThat(one.release().block(LIMIT)).isTrue();
    assertThat(other.acquire(server)).isFalse();
    assertThat(server.commandAsLong("PTTL", KEY)).isBetween(1L, 120_000L);
    assertThat(two.release().block(LIMIT)).isTrue();

    assertThat(other.acquire(server)).isTrue();
    assertThat(other.release(server)).isTrue();
    assertThat(server.command("KEYS", "*")).isEqualTo(List.of());
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void anExclusiveWaiterIsWokenWhenTheLastOneThatSharesLeaves(Client other, LockOptions options) {
    Lock one = locker.acquire(KEY, options).block(LIMIT);
    Lock two = locker.acquire(KEY, options.ttl(Duration.ofSeconds(100))).block(LIMIT);
    CompletableFuture<Lock> writer = waiter(locker(), ALONE);

    assertThat(one.release().block(LIMIT)).isTrue();
    assertThat(writer).isNotDone();
    assertThat(two.release().block(LIMIT)).isTrue();

    assertThat(writer).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(other.acquire(server)).isFalse();
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void whatAnotherClientOverwritesOrDeletesIsLostAndNotRevived(Client other, LockOptions options) {
    Lock lock = locker.acquire(KEY, options).block(LIMIT);
    server.command("DEL", KEY);
    assertThat(other.acquire(server)).isTrue();

    assertThat(lock.release().block(LIMIT)).isFalse();
    assertThat(server.commandAsString("GET", KEY)).startsWith(TOKEN);
    assertThat(other.release(server)).isTrue();

    Lock next = locker.acquire(KEY, options).block(LIMIT);
    assertThat(server.commandAsLong("ZCARD", KEY + ":shared")).isOne();
    assertThat(next.release().block(LIMIT)).isTrue();
  }
}
