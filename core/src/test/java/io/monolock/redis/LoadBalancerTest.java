// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.test.CommandProxy;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Servers behind an address that moves, or behind a proxy that hides their role. */
class LoadBalancerTest {

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer first = lockers.closing(RedisServer.start());
  private final RedisServer second = lockers.closing(RedisServer.start());
  private final FaultProxy address = lockers.closing(FaultProxy.before(first));
  private final DocumentedUser user = DocumentedUser.named("app");

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(
        new AcquireRequest(
            LockKeys.of(key), RedisStoreTestBase.ALICE, "", Duration.ofHours(1), false));
  }

  private RedisLockStore startedStore(boolean isList) {
    user.createOn(first);
    user.createOn(second);
    RedisURI uri = user.at(address.uri());
    RedisLockStore.Builder builder =
        isList
            ? RedisLockStore.builder(lockers.client(), List.of(uri))
            : RedisLockStore.builder(lockers.client(), uri);
    RedisLockStore store = lockers.store(builder.keyPrefix("lock:").build());
    ReplicaPairTestBase.withRetries(acquire(store, "first"));
    return store;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void storeFollowsAddressThatMovesAfterDemotionWasDetected(boolean isList) {
    RedisLockStore store = startedStore(isList);
    first.command("REPLICAOF", second.host(), "" + second.port());
    await()
        .atMost(LIMIT)
        .until(
            () ->
                RedisStoreTestBase.failure(acquire(store, "refused"))
                    .getMessage()
                    .contains("No reachable server is the primary"));

    address.leadTo(second);

    ReplicaPairTestBase.withRetries(acquire(store, "next"));
    assertThat(second.commandAsLong("EXISTS", "lock:next")).isOne();
  }

  @Test
  void newConnectionDetectsMovedAddressWithoutInfoPermission() {
    RedisLockStore store = startedStore(false);
    List<String> changes = new CopyOnWriteArrayList<>();
    store
        .events()
        .ofType(PrimaryChanged.class)
        .map(PrimaryChanged::primary)
        .subscribe(changes::add);

    address.leadTo(second);
    Disposable waiter = store.wakeUps(LockKeys.of("first"), null).subscribe();

    await().atMost(LIMIT).until(() -> !changes.isEmpty());
    waiter.dispose();
    ReplicaPairTestBase.withRetries(acquire(store, "next"));
    assertThat(second.commandAsLong("EXISTS", "lock:next")).isOne();
  }

  @Test
  void replicaWithHiddenRoleIsNotMistakenForSecondPrimary() {
    second.command("REPLICAOF", first.host(), "" + first.port());
    CommandProxy hiding =
        lockers.closing(
            CommandProxy.before(
                second,
                () ->
                    command ->
                        Set.of("HELLO", "ROLE").contains(command.get(0))
                            ? Optional.of("-ERR unknown command '" + command.get(0) + "'")
                            : Optional.empty()));
    List<RedisURI> uris = List.of(RedisURI.create(first.uri()), RedisURI.create(hiding.uri()));
    RedisLockStore store = lockers.store(RedisLockStore.create(lockers.client(), uris));
    store.warmUp().onErrorComplete().block(LIMIT);

    await()
        .atMost(LIMIT)
        .until(() -> second.commandAsString("INFO", "errorstats").contains("READONLY"));

    assertThat(get(acquire(store, "job"))).isInstanceOf(Grant.Granted.class);
  }
}
