// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.RedisURI;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** DNS records change, but there is no other primary, so the store keeps its connection. */
class DnsChangeWithoutFailoverTest {
  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer primary = lockers.closing(RedisServer.start());
  private final FaultProxy first = lockers.closing(FaultProxy.before(primary));
  private final StubDns dns = new StubDns();
  private final RedisClient client = lockers.closing(RedisClient.create(dns.resources(lockers)));
  private final List<String> changes = new CopyOnWriteArrayList<>();
  private final DocumentedUser user = DocumentedUser.named("app");
  private final RedisURI name = user.at("redis://primary.invalid");

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(
        new AcquireRequest(
            LockKeys.of(key), RedisStoreTestBase.ALICE, "", Duration.ofHours(1), false));
  }

  private RedisLockStore started(RedisLockStore.Builder builder) {
    user.createOn(primary);
    RedisLockStore store = lockers.store(builder.build());
    store
        .events()
        .ofType(PrimaryChanged.class)
        .map(PrimaryChanged::primary)
        .subscribe(changes::add);
    ReplicaPairTestBase.withRetries(acquire(store, "lock:first"));
    return store;
  }

  private RedisServer replica() {
    RedisServer replica = lockers.closing(RedisServer.start());
    user.createOn(replica);
    replica.command("REPLICAOF", primary.host(), "" + primary.port());
    return replica;
  }

  private void assertUndisturbed(RedisLockStore store) {
    assertThat(get(acquire(store, "lock:next"))).isInstanceOf(Grant.Granted.class);
    assertThat(changes).isEmpty();
  }

  /** Without the prefix, the user's key pattern does not cover the marker key. */
  @ParameterizedTest
  @ValueSource(strings = {"lock:", ""})
  @Tag("thorough")
  void rotatingAddressesAreNoFailoverWithoutInfoPermission(String prefix) {
    FaultProxy second = lockers.closing(FaultProxy.before(primary));
    FaultProxy third = lockers.closing(FaultProxy.before(primary));
    dns.rotate(first.port(), second.port(), third.port());
    RedisLockStore store = started(RedisLockStore.builder(client, name).keyPrefix(prefix));

    dns.awaitLookups(7);

    assertUndisturbed(store);
    assertThat(List.of(first, second, third)).allMatch(address -> address.accepted() == 1);
    await().atMost(LIMIT).until(() -> primary.commandAsLong("DBSIZE") == 2);
  }

  @Test
  void twoAddressesOfOneServerAreNoConflictWithoutInfoOrRole() {
    List<RedisURI> uris = List.of(user.at(first.uri()), user.at(primary.uri()));

    assertUndisturbed(started(RedisLockStore.builder(client, uris)));
  }

  @Test
  @Tag("thorough")
  void wakeUpsStillWorkWhenNameResolvesToReplica() {
    dns.resolveTo(first.port());
    RedisLockStore store = started(RedisLockStore.builder(client, name));

    dns.resolveTo(replica().port());
    dns.awaitLookups(2);
    Disposable waiter = store.wakeUps(LockKeys.of("lock:first"), null).subscribe();

    await().atMost(LIMIT).until(() -> get(store.health()).wakeUps().orElse(false));
    waiter.dispose();
    assertUndisturbed(store);
  }

  @Test
  @Tag("thorough")
  void newAddressThatRefusesConnectionsIsLoggedOnce() {
    dns.resolveTo(first.port());
    RedisLockStore store = started(RedisLockStore.builder(client, name));
    primary.command("CONFIG", "SET", "maxclients", "1");

    try (CapturedLog log = new CapturedLog()) {
      dns.resolveTo(primary.port());
      dns.awaitLookups(4);

      assertThat(log.lines("WARN")).filteredOn(line -> line.contains("Cannot check")).hasSize(1);
    }
    assertUndisturbed(store);
  }

  @Test
  @Tag("thorough")
  void primaryRefusingNewLoginsIsKeptWhenListedReplicaMoves() {
    RedisServer replica = replica();
    dns.resolveTo(replica.port());
    RedisLockStore store =
        started(RedisLockStore.builder(client, List.of(user.at(primary.uri()), name)));
    primary.command("ACL", "SETUSER", user.name(), "resetpass", ">next");

    dns.resolveTo(lockers.closing(FaultProxy.before(replica)).port());
    dns.awaitLookups(3);

    assertUndisturbed(store);
  }

  @Test
  @Tag("thorough")
  void primaryIsFoundBehindSilentFirstAddress() {
    user.createOn(primary);
    first.blackHole(true);
    dns.resolveTo(first.port(), primary.port());
    ReactiveLocker locker =
        lockers.over(RedisLockStore.create(client, List.of(name)), Duration.ofSeconds(1));

    LockOptions options = LockOptions.of(Duration.ofHours(1)).waitAtMost(Duration.ofSeconds(20));
    assertThat(get(locker.acquire("lock:first", options)).isValid()).isTrue();
  }

  @Test
  void callSucceedsAfterClientWithSharedResourcesShutsDown() {
    dns.resolveTo(first.port());
    RedisLockStore store = started(RedisLockStore.builder(client, name));

    client.shutdown(Duration.ZERO, LIMIT);

    assertThat(ReplicaPairTestBase.withRetries(acquire(store, "lock:next")))
        .isInstanceOf(Grant.Granted.class);
  }

  @Test
  void callSucceedsWhileClientWithSharedResourcesShutsDown() {
    dns.resolveTo(first.port());
    RedisLockStore store = started(RedisLockStore.builder(client, name));
    dns.awaitLookups(2); // outlasts the pause between connection attempts
    Mono<Grant> call = acquire(store, "lock:next").retryWhen(ReplicaPairTestBase.TRANSIENT).cache();
    // The client's listeners are notified before the store.
    client.addListener(
        new RedisConnectionStateListener() {
          @Override
          public void onRedisDisconnected(RedisChannelHandler<?, ?> connection) {
            call.onErrorComplete().subscribe();
          }
        });

    client.shutdown(Duration.ZERO, LIMIT);

    assertThat(get(call)).isInstanceOf(Grant.Granted.class);
  }

  @Test
  void failedConnectDoesNotRunTheCallerOnTheSharedTimer() {
    first.refuse();
    RedisLockStore store =
        lockers.store(RedisLockStore.create(client, RedisURI.create(first.uri())));

    Mono<String> thread =
        store
            .warmUp()
            .cast(String.class)
            .onErrorResume(e -> Mono.just(Thread.currentThread().getName()));

    assertThat(get(thread)).isNotEqualTo("monolock-redis-delays");
  }

  @Test
  void primaryIsFoundWhenNameResolvesToReplicaFirst() {
    dns.resolveTo(replica().port(), primary.port());

    started(RedisLockStore.builder(client, name));

    assertThat(primary.commandAsLong("EXISTS", "lock:first")).isOne();
  }
}
