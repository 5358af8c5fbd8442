// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.ReactiveLocker;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import reactor.core.publisher.Mono;

/**
 * A connection that died silently is replaced, and any key that it may have acquired is released.
 */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class UnresponsiveConnectionTest {

  private static final Duration LIMIT = Duration.ofSeconds(20);
  private static final Duration TTL = Duration.ofSeconds(30);
  private static final LockOptions ONCE = LockOptions.of(TTL).waitAtMost(Duration.ZERO);

  private final RedisServer server;
  private FaultProxy proxy;
  private RedisClient client;
  private ReactiveLocker locker;

  UnresponsiveConnectionTest(RedisServer server) {
    this.server = server;
  }

  @BeforeEach
  void open() {
    proxy = FaultProxy.before(server);
    client = RedisClient.create();
    // With the client's default URI, connecting would indefinitely block a thread that all tests
    // share.
    locker =
        ReactiveLocker.builder(RedisLockStore.create(client, RedisURI.create(proxy.uri())))
            .commandTimeout(Duration.ofMillis(200))
            .build();
    locker.withLock("warm-up", LockOptions.of(TTL), lock -> Mono.empty()).block(LIMIT);
  }

  @AfterEach
  void close() {
    proxy.reset();
    locker.close().block(LIMIT);
    client.shutdown(0, 0, TimeUnit.SECONDS);
    proxy.close();
  }

  /** On a busy machine the reply may take longer than the short command timeout. */
  private void assertReleases(Lock lock) {
    assertThat(server.commandAsString("GET", "key")).isEqualTo(lock.token());
    lock.release().onErrorComplete(LockStoreException.class).block(LIMIT);
    await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "key") == 0);
  }

  @Test
  void grantWithLostReplyIsReleasedBeforeTtlExpires() {
    proxy.dropReplies(true);

    assertThatThrownBy(() -> locker.acquire("key", ONCE).block(LIMIT))
        .isInstanceOfSatisfying(
            LockStoreException.class,
            e -> assertThat(e.reason()).isEqualTo(StoreProblem.Reason.UNKNOWN_OUTCOME));
    await().atMost(LIMIT).until(() -> server.commandAsLong("EXISTS", "key") == 1);
    proxy.dropReplies(false);

    await()
        .atMost(Duration.ofSeconds(5))
        .untilAsserted(() -> assertThat(server.commandAsLong("EXISTS", "key")).isZero());
  }

  @Test
  void lockingResumesAfterBlackHole() {
    proxy.blackHole(true);
    assertThatThrownBy(() -> locker.acquire("key", ONCE).block(LIMIT))
        .isInstanceOf(LockStoreException.class);
    proxy.blackHole(false);

    Lock lock =
        locker.acquire("key", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(10))).block(LIMIT);

    assertThat(lock.isValid()).isTrue();
    assertReleases(lock);
  }

  @Test
  void unresponsiveConnectionIsReplacedAlthoughStillOpen() {
    long before = proxy.accepted();
    proxy.blackHole(true);

    for (int i = 0; i < 2; i++) {
      assertThatThrownBy(() -> locker.acquire("key", ONCE).block(LIMIT))
          .isInstanceOf(LockStoreException.class);
    }

    await().atMost(LIMIT).until(() -> proxy.accepted() > before);
  }

  @Test
  void unresponsiveConnectionIsReplacedDespiteLettuceTimeout() {
    client.setOptions(
        ClientOptions.builder()
            .timeoutOptions(TimeoutOptions.enabled(Duration.ofMillis(100)))
            .build());
    RedisLockStore store = RedisLockStore.create(client, RedisURI.create(proxy.uri()));
    store.warmUp().block(LIMIT);
    long before = proxy.accepted();
    proxy.blackHole(true);

    assertThatThrownBy(() -> store.inspect("key").block(LIMIT)).isInstanceOf(StoreFailure.class);
    store.inspect("key").subscribe(holder -> {}, e -> {});

    await().atMost(Duration.ofSeconds(5)).until(() -> proxy.accepted() > before);
    store.close().block(LIMIT);
  }

  @Test
  void lockingResumesAfterBlackHoleWhileConnecting() {
    proxy.blackHole(true);
    proxy.cut();
    assertThatThrownBy(() -> locker.acquire("key", ONCE).block(LIMIT))
        .isInstanceOf(LockStoreException.class);
    proxy.blackHole(false);

    Lock lock =
        locker.acquire("key", LockOptions.of(TTL).waitAtMost(Duration.ofSeconds(5))).block(LIMIT);

    assertReleases(lock);
  }
}
