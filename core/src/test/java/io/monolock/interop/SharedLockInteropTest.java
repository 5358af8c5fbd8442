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
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.util.retry.Retry;

/**
 * Shared locks and the exclusive locks of clients that do not support sharing exclude each other,
 * and waiters are woken when such an exclusive lock ends.
 */
@ExtendWith(RedisExtension.class)
class SharedLockInteropTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final String KEY = "lock:a";
  private static final String TOKEN = "Other_Other_Other_Othe";

  /** Without a wake-up, a waiter would not retry within the limit. */
  private static final LockOptions EXCLUSIVE =
      LockOptions.of(Duration.ofSeconds(120))
          .waitAtMost(Duration.ofSeconds(100))
          .retry(Retry.fixedDelay(Long.MAX_VALUE, Duration.ofSeconds(90)));

  private static final String DELETE_IF_OWNER =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
  private static final String EXTEND_IF_OWNER =
      "if redis.call('get', KEYS[1]) == ARGV[1] then"
          + " return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0";

  /** How a client acquires, extends and releases a key. Each script returns 1 on success. */
  private enum Client {
    /** {@code SET NX}, and scripts that compare the token. */
    SET_NX(null, EXTEND_IF_OWNER, DELETE_IF_OWNER),
    /** Imitates bsm/redislock for Go, which compares the start of the value. */
    REDISLOCK(
        null,
        "if string.sub(redis.call('get', KEYS[1]) or '', 1, #ARGV[1]) == ARGV[1] then"
            + " return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0",
        "if string.sub(redis.call('get', KEYS[1]) or '', 1, #ARGV[1]) == ARGV[1] then"
            + " return redis.call('del', KEYS[1]) end return 0"),
    /** Imitates redlock for Node.js, which checks whether the key exists. */
    REDLOCK(
        "if redis.call('exists', KEYS[1]) == 1 then return 0 end"
            + " redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1",
        "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end"
            + " redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1",
        DELETE_IF_OWNER),
    /** Monolock's scripts of data format 1, which predates shared locks. */
    MONOLOCK_FORMAT_1(format1Script("acquire"), format1Script("extend"), format1Script("release"));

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
      return this == MONOLOCK_FORMAT_1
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

  private static String format1Script(String script) {
    String name = "format1/" + script + ".lua";
    try (InputStream resource = SharedLockInteropTest.class.getResourceAsStream(name)) {
      return new String(resource.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private final RedisServer server;
  private final List<ReactiveLocker> lockers = new ArrayList<>();
  private RedisClient client;
  private ReactiveLocker locker;

  SharedLockInteropTest(RedisServer server) {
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

  static Stream<Object[]> clientsAndSharedModes() {
    return Stream.of(Client.values())
        .flatMap(
            other ->
                Stream.of(EXCLUSIVE.shared(true), EXCLUSIVE.permits(3))
                    .map(options -> new Object[] {other, options}));
  }

  private CompletableFuture<Lock> startWaiter(ReactiveLocker locker, LockOptions options) {
    CompletableFuture<Lock> startWaiter = locker.acquire(KEY, options).toFuture();
    await()
        .atMost(LIMIT)
        .until(
            () ->
                locker.activity().stream()
                    .anyMatch(one -> one.state() == LockActivity.State.WAITING));
    await()
        .atMost(LIMIT)
        .until(() -> !server.commandAsString("INFO", "stats").contains("tracking_total_keys:0"));
    return startWaiter;
  }

  @ParameterizedTest
  @MethodSource("clientsAndSharedModes")
  void sharedWaitersAreWokenWhenOtherClientReleases(Client other, LockOptions options) {
    assertThat(other.acquire(server)).isTrue();
    assertThat(locker.tryAcquire(KEY, options).blockOptional(LIMIT)).isEmpty();
    assertThat(server.commandAsLong("EXISTS", KEY + ":shared")).isZero();
    CompletableFuture<Lock> one = startWaiter(locker, options);
    CompletableFuture<Lock> two = startWaiter(locker(), options);
    assertThat(other.extend(server)).isTrue();

    assertThat(other.release(server)).isTrue();

    assertThat(one).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(two).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(other.acquire(server)).isFalse();
  }

  @ParameterizedTest
  @MethodSource("clientsAndSharedModes")
  void sharedHoldersExcludeOtherClient(Client other, LockOptions options) {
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
  @MethodSource("clientsAndSharedModes")
  void exclusiveWaiterIsWokenWhenLastSharedHolderReleases(Client other, LockOptions options) {
    Lock one = locker.acquire(KEY, options).block(LIMIT);
    Lock two = locker.acquire(KEY, options.ttl(Duration.ofSeconds(100))).block(LIMIT);
    CompletableFuture<Lock> writer = startWaiter(locker(), EXCLUSIVE);

    assertThat(one.release().block(LIMIT)).isTrue();
    assertThat(writer).isNotDone();
    assertThat(two.release().block(LIMIT)).isTrue();

    assertThat(writer).succeedsWithin(LIMIT).matches(Lock::isValid);
    assertThat(other.acquire(server)).isFalse();
  }

  @ParameterizedTest
  @MethodSource("clientsAndSharedModes")
  void sharedLockTakenOverByOtherClientIsLostAndNotRevived(Client other, LockOptions options) {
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
