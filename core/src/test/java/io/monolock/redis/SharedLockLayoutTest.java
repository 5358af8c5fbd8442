// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.ExtendRequest;
import io.monolock.store.Grant.Busy;
import io.monolock.store.Grant.Granted;
import io.monolock.store.Holder;
import io.monolock.store.LockKeys;
import io.monolock.store.LockStore;
import io.monolock.store.Mode;
import io.monolock.store.ReleaseRequest;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.store.Transfer;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** How a shared lock is stored in Redis, and what happens when other clients change its keys. */
@ExtendWith(RedisExtension.class)
class SharedLockLayoutTest extends RedisStoreTestBase {

  private static final String CAROL = "Carol_Carol_Carol_Caro";

  private RedisServer server;
  private RedisLockStore store;
  private LockStore shared;

  @BeforeEach
  void createStore(RedisServer sharedServer) {
    server = sharedServer;
    store = storeOn(sharedServer);
    shared = store.in(new Mode(Mode.UNLIMITED, false));
  }

  private void share(LockKeys keys, String token, String metadata) {
    assertThat(result(shared.acquire(new AcquireRequest(keys, token, metadata, LONG, false))))
        .isInstanceOf(Granted.class);
  }

  private Set<String> keys() {
    Set<String> keys = new TreeSet<>();
    ((List<?>) server.command("KEYS", "*")).forEach(key -> keys.add(String.valueOf(key)));
    return keys;
  }

  @Test
  void sharedLockUsesMarkerValueAndExpiringAuxiliaryKeys() {
    share(AB, ALICE, "");
    share(A, BOB, "of node 7");

    assertThat(server.commandAsString("GET", "lock:a")).matches("monolock:shared:\\d{16}");
    assertThat(keys())
        .containsExactly(
            "lock:a", "lock:a:about", "lock:a:shared", "lock:b", "lock:b:about", "lock:b:shared");
    long until = Long.parseLong(server.commandAsString("ZSCORE", "lock:a:shared", ALICE));
    assertThat(until - System.currentTimeMillis()).isBetween(40_000L, 61_000L);
    assertThat(server.commandAsString("HGET", "lock:a:about", BOB)).isEqualTo("of node 7");
    for (String key : keys()) {
      assertThat(server.commandAsLong("PTTL", key)).as(key).isBetween(40_000L, 60_000L);
    }
    result(shared.release(new ReleaseRequest(A, BOB, Duration.ZERO)));
    result(shared.release(new ReleaseRequest(AB, ALICE, Duration.ZERO)));
    assertThat(keys()).isEmpty();
  }

  @Test
  void markerValueIsStableWhileHoldersChange() {
    share(A, ALICE, "");
    String value = server.commandAsString("GET", "lock:a");
    share(A, BOB, "");
    result(shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    assertThat(server.commandAsString("GET", "lock:a")).isEqualTo(value);
  }

  @Test
  void fenceKeyEndsWithMarkerValue() {
    result(shared.acquire(new AcquireRequest(A, ALICE, "", LONG, true)));
    assertThat(server.commandAsString("GET", "lock:a:fence"))
        .endsWith(" " + server.commandAsString("GET", "lock:a"));
  }

  @Test
  void keyPrefixAppliesToAuxiliaryKeys() {
    RedisLockStore prefixed =
        closedAfterTest(
            RedisLockStore.builder(client, RedisURI.create(server.uri())).keyPrefix("my:").build());
    LockStore view = prefixed.in(new Mode(3, false));
    result(view.acquire(new AcquireRequest(A, ALICE, "Alice", LONG, false)));
    assertThat(keys()).containsExactly("my:lock:a", "my:lock:a:about", "my:lock:a:shared");
    assertThat(result(prefixed.holders("lock:a").single()).metadata()).contains("Alice");
    assertThat(result(prefixed.forceRelease("lock:a"))).isTrue();
    assertThat(keys()).isEmpty();
  }

  @Test
  void evictedHoldersLoseLockButKeyStaysBusy() {
    share(A, ALICE, "");
    server.command("DEL", "lock:a:shared");
    assertThat(result(shared.extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    assertThat(result(shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isFalse();
    assertThat(acquire(store, A, BOB)).isInstanceOf(Busy.class);
    assertThat(result(store.inspect("lock:a"))).returns(true, Holder::isLock);
    share(A, ALICE, "");
    assertThat(result(shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    assertThat(acquire(store, A, BOB)).isInstanceOf(Busy.class);
  }

  private void evict(String key) {
    assertThat(server.commandAsLong("UNLINK", key)).isOne();
  }

  /** An auxiliary key without this TTL would outlive all holders and block later shared locks. */
  private void assertAllKeysLiveAsLongAs(Duration ttl) {
    assertThat(keys()).containsExactly("lock:a", "lock:a:about", "lock:a:shared");
    for (String key : keys()) {
      assertThat(server.commandAsLong("PTTL", key))
          .as(key)
          .isBetween(ttl.toMillis() - 20_000, ttl.toMillis() + 1);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"lock:a:shared", "lock:a:about"})
  void recreatedAuxiliaryKeyExpiresWithLockKey(String evicted) {
    result(shared.acquire(new AcquireRequest(A, ALICE, "", LONG.multipliedBy(2), false)));
    evict(evicted);
    share(A, BOB, "");
    assertAllKeysLiveAsLongAs(LONG.multipliedBy(2));
  }

  @Test
  void metadataRecreatedByTransferExpiresWithLockKey() {
    LockStore permits = store.in(new Mode(2, false));
    result(permits.acquire(new AcquireRequest(A, ALICE, "", LONG.multipliedBy(2), false)));
    result(permits.acquire(new AcquireRequest(A, BOB, "", LONG, false)));
    evict("lock:a:about");
    assertThat(
            result(permits.transfer(BOB, new AcquireRequest(A, CAROL, "", LONG, false))).released())
        .isTrue();
    assertAllKeysLiveAsLongAs(LONG.multipliedBy(2));
  }

  @Test
  void holdersAreNotRevivedAfterKeyIsDeletedOrOverwritten() {
    share(A, ALICE, "Alice");
    server.command("DEL", "lock:a");
    assertThat(result(shared.extend(new ExtendRequest(A, ALICE, LONG)))).isFalse();
    share(A, BOB, "");
    assertThat(result(shared.remaining(A, ALICE))).isZero();
    assertThat(server.commandAsLong("ZCARD", "lock:a:shared")).isOne();
    assertThat(server.commandAsLong("HLEN", "lock:a:about")).isOne();

    server.command("SET", "lock:a", "another value");
    assertThat(result(shared.extend(new ExtendRequest(A, BOB, LONG)))).isFalse();
    assertThat(result(shared.release(new ReleaseRequest(A, BOB, Duration.ZERO)))).isFalse();
    assertThat(server.commandAsString("GET", "lock:a")).isEqualTo("another value");
  }

  @Test
  void upgradeToExclusiveIsMisuseWithAndWithoutWaiters() {
    share(A, ALICE, "");
    Disposable waiter = store.wakeUps(A, null).subscribe();

    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).reason())
        .isEqualTo(Reason.MISUSE);
    await().until(() -> result(store.health()).wakeUps().orElse(false));
    assertThat(failure(store.acquire(new AcquireRequest(A, ALICE, "", LONG, false))).reason())
        .isEqualTo(Reason.MISUSE);
    assertThat(result(store.acquire(new AcquireRequest(A, BOB, "", LONG, false))))
        .isInstanceOf(Busy.class);
    waiter.dispose();
  }

  @Test
  void applicationDataAtAuxiliaryKeyIsLeftAlone() {
    for (String data : List.of("lock:b:shared", "lock:b:about")) {
      server.command("HSET", data, "order", "42");
      assertThat(failure(shared.acquire(new AcquireRequest(AB, ALICE, "", LONG, false))).reason())
          .isEqualTo(Reason.MISUSE);
      assertThat(keys()).containsExactly(data);
      server.command("DEL", data);
    }
  }

  @Test
  void otherLockAtAuxiliaryKeyIsLeftAlone() {
    for (String name : List.of("lock:b:shared", "lock:b:about")) {
      LockKeys other = LockKeys.of(name);
      acquire(store, other, BOB);
      assertThat(failure(shared.acquire(new AcquireRequest(AB, ALICE, "", LONG, false))).reason())
          .isEqualTo(Reason.MISUSE);
      assertThat(keys()).containsExactly(name);
      assertThat(result(store.release(new ReleaseRequest(other, BOB, Duration.ZERO)))).isTrue();
    }
  }

  @Test
  void keyOfWrongTypeIsMisuseAndNothingIsWritten() {
    server.command("RPUSH", "lock:b", "element");
    for (Mono<?> call :
        List.of(
            shared.acquire(new AcquireRequest(AB, ALICE, "", LONG, false)),
            shared.extend(new ExtendRequest(B, ALICE, LONG)),
            shared.remaining(B, ALICE),
            shared.release(new ReleaseRequest(B, ALICE, Duration.ZERO)),
            store
                .in(new Mode(2, false))
                .transfer(ALICE, new AcquireRequest(B, BOB, "", LONG, false))
                .flatMap(Transfer::grant))) {
      assertThat(failure(call).reason()).isEqualTo(Reason.MISUSE);
    }
    assertThat(keys()).containsExactly("lock:b");
  }

  @Test
  void outOfMemoryRejectsNewHoldersButAllowsExtendAndRelease() {
    share(A, ALICE, "");
    result(shared.extend(new ExtendRequest(A, ALICE, LONG)));
    server.command("CONFIG", "SET", "maxmemory", "1");
    try {
      assertThat(failure(shared.acquire(new AcquireRequest(A, BOB, "", LONG, false))).reason())
          .isEqualTo(Reason.SERVER_STATE);
      assertThat(result(shared.extend(new ExtendRequest(A, ALICE, LONG.multipliedBy(2))))).isTrue();
      assertThat(result(shared.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();
    } finally {
      server.command("CONFIG", "SET", "maxmemory", "0");
    }
    assertThat(keys()).isEmpty();
  }

  @Test
  void releasedPermitWakesWaiter() {
    LockStore permits = store.in(new Mode(2, false));
    result(permits.acquire(new AcquireRequest(A, ALICE, "", LONG, false)));
    result(permits.acquire(new AcquireRequest(A, BOB, "", LONG.multipliedBy(2), false)));
    RedisLockStore other = storeOn(server);
    LockStore waiting = other.in(new Mode(2, false));
    List<LockKeys> wakeUps = new CopyOnWriteArrayList<>();
    Disposable waiter = waiting.wakeUps(A, null).subscribe(wakeUps::add);
    await().until(() -> !wakeUps.isEmpty()); // the connection is now tracked
    assertThat(result(waiting.acquire(new AcquireRequest(A, CAROL, "", LONG, false))))
        .isInstanceOf(Busy.class);
    wakeUps.clear();

    // This release does not change the lock key itself.
    assertThat(result(permits.release(new ReleaseRequest(A, ALICE, Duration.ZERO)))).isTrue();

    await().until(() -> !wakeUps.isEmpty());
    assertThat(result(waiting.acquire(new AcquireRequest(A, CAROL, "", LONG, false))))
        .isInstanceOf(Granted.class);
    waiter.dispose();
  }

  @Test
  void sharedKeyAmongManyKeysCostsOneExtraScript() {
    LockKeys many = LockKeys.of(IntStream.range(0, 1_000).mapToObj(i -> "lock:" + i).toList());
    share(LockKeys.of("lock:999"), ALICE, "");
    acquire(store, many, BOB); // loads the scripts
    server.command("CONFIG", "RESETSTAT");

    assertThat(acquire(store, many, BOB)).isInstanceOf(Busy.class);

    assertThat(server.commandAsString("INFO", "commandstats")).contains("cmdstat_evalsha:calls=2,");
  }

  @Test
  void uncontendedExclusiveLockRunsNoExtraCommands() {
    acquire(store, A, ALICE);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    server.command("CONFIG", "RESETSTAT");
    acquire(store, A, ALICE);
    result(store.release(new ReleaseRequest(A, ALICE, Duration.ZERO)));
    List<String> calls =
        server
            .commandAsString("INFO", "commandstats")
            .lines()
            .filter(line -> line.matches("cmdstat_(set|getex|del|pttl|evalsha):.*"))
            .map(line -> line.replaceAll("cmdstat_(\\w+):calls=(\\d+),.*", "$1 $2"))
            .sorted()
            .toList();
    assertThat(calls).containsExactly("del 1", "evalsha 2", "getex 1", "set 1");
  }
}
