// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

class StoreFromUrlTest {

  @RegisterExtension final Lockers lockers = new Lockers();

  private RedisServer newServer() {
    return lockers.closing(RedisServer.start());
  }

  private static Lock lock(ReactiveLocker locker) {
    return get(locker.acquire("a", locker.defaults().ttl(Duration.ofHours(1)).waitAtMost(LIMIT)));
  }

  private Lock lockAt(String url) {
    return lock(lockers.over(RedisLockStore.create(url)));
  }

  private static List<String> clientThreadsExcept(Set<Thread> earlier) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !earlier.contains(thread))
        .map(Thread::getName)
        .filter(name -> name.startsWith("lettuce-") || name.equals("monolock-redis-connect"))
        .toList();
  }

  private static void assertLeavesNoThreadAndNoWarning(Runnable use) {
    Set<Thread> earlier = Thread.getAllStackTraces().keySet();
    try (CapturedLog log = new CapturedLog()) {
      use.run();

      await().atMost(LIMIT).untilAsserted(() -> assertThat(clientThreadsExcept(earlier)).isEmpty());
      assertThat(log.lines("WARN")).isEmpty();
      assertThat(log.lines("ERROR")).isEmpty();
    }
  }

  @Test
  void usesLoginAndDatabase() {
    RedisServer server = newServer();
    server.command("ACL", "SETUSER", "shop", "on", ">p#w", "~*", "+@all");

    lockAt(server.uri().replace("://", "://shop:p%23w@") + "/3");

    assertThat(server.commandAsString("INFO", "keyspace")).contains("db3:keys=1");
    assertThat(server.commandAsString("CLIENT", "LIST")).contains("user=shop");
  }

  @Test
  @Tag("thorough")
  void usesTlsAndVerifiesTheServerByDefault() {
    RedisServer server = lockers.closing(RedisServer.builder().tls().start());

    assertThatThrownBy(() -> lockAt(server.uri())).hasMessageContaining("TLS handshake failed");
    assertThat(lockAt(server.uri() + "?verifyPeer=NONE").isValid()).isTrue();
  }

  @Test
  @Tag("thorough")
  void findsThePrimaryThroughSentinels() {
    RedisSentinels sentinels = lockers.closing(RedisSentinels.start());

    lockAt(sentinels.uri());

    assertThat(sentinels.master().server().commandAsLong("EXISTS", "a")).isOne();
  }

  @Test
  @Tag("thorough")
  void nodeOfClusterFailsOnUse() {
    String otherNode = lockers.closing(RedisCluster.start()).ownerOf("b").server().uri();

    assertThatThrownBy(() -> lockAt(otherNode)).hasMessageContaining("use a RedisClusterClient");
  }

  @Test
  void invalidUrlIsRejectedWithoutItsPassword() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> RedisLockStore.builder("redis://app:secret#1@cache"))
        .withMessageContaining("%23")
        .withMessageNotContaining("secret")
        .withNoCause();
  }

  @Test
  void unusedStoreNeverConnects() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(newServer()));

    assertLeavesNoThreadAndNoWarning(() -> get(RedisLockStore.create(proxy.uri()).close()));

    assertThat(proxy.accepted()).isZero();
  }

  @Test
  void storesOfOneBuilderDoNotShareClient() {
    RedisLockStore.Builder builder = RedisLockStore.builder(newServer().uri());
    RedisLockStore first = builder.build();
    ReactiveLocker second = lockers.over(builder.build());

    get(first.warmUp().then(first.close()));

    assertThat(lock(second).isValid()).isTrue();
  }

  @Test
  void closingTheLockerShutsTheClientDownWithoutBlocking() {
    RedisServer server = newServer();
    RedisLockStore store = RedisLockStore.create(server.uri());
    ReactiveLocker locker =
        lockers.build(ReactiveLocker.builder(store).commandTimeout(LIMIT).closeTimeout(LIMIT));

    assertLeavesNoThreadAndNoWarning(
        () -> {
          lock(locker);
          get(locker.close().then(store.close()).subscribeOn(Schedulers.parallel()));
        });

    assertThat(server.commandAsLong("EXISTS", "a")).isZero();
  }

  @Test
  void cancelledCloseStillShutsTheClientDown() {
    FaultProxy proxy = lockers.closing(FaultProxy.before(newServer()));
    RedisLockStore store = RedisLockStore.create(proxy.uri());

    assertLeavesNoThreadAndNoWarning(
        () -> {
          get(store.warmUp());
          proxy.blackHole(true);
          store.close().subscribe().dispose();
        });
  }

  @Test
  @Tag("thorough")
  void closeAtAnyPointOfConnectingIsQuiet() {
    String url = "redis://localhost:" + newServer().port();

    assertLeavesNoThreadAndNoWarning(
        () -> {
          for (int step = 0; step < 200; step++) {
            RedisLockStore store = RedisLockStore.create(url);
            store.warmUp().onErrorComplete().subscribe();
            get(Mono.delay(Duration.ofNanos(50_000L * step)).then(store.close()));
          }
        });
  }
}
