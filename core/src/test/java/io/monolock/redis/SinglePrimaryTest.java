// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.store.StoreFailure;
import io.monolock.test.FaultProxy;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Without Sentinels, a store never uses two writable servers at once. */
@Tag("thorough")
class SinglePrimaryTest {

  private static final String NAME = "redis://primary.invalid";
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer former = lockers.closing(RedisServer.start());
  private final RedisServer promoted = lockers.closing(RedisServer.start());
  private final FaultProxy proxy = lockers.closing(FaultProxy.before(former));
  private final StubDns dns = new StubDns();
  private final List<String> changes = new CopyOnWriteArrayList<>();

  private RedisLockStore started(RedisLockStore store) {
    lockers
        .store(store)
        .events()
        .ofType(PrimaryChanged.class)
        .map(PrimaryChanged::primary)
        .subscribe(changes::add);
    get(store.warmUp());
    assertThat(get(acquire(store, "first"))).isInstanceOf(Grant.Granted.class);
    return store;
  }

  private RedisLockStore storeOnName() {
    dns.resolveTo(proxy.port());
    return started(
        RedisLockStore.create(lockers.closing(RedisClient.create(dns.resources(lockers), NAME))));
  }

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(
        new AcquireRequest(LockKeys.of(key), RedisStoreTestBase.ALICE, "", OPTIONS.ttl(), false));
  }

  private void assertMoved(RedisLockStore store) {
    await().atMost(LIMIT).until(() -> !changes.isEmpty());
    ReplicaPairTestBase.withRetries(acquire(store, "next"));
    assertThat(promoted.commandAsLong("EXISTS", "next")).isOne();
  }

  @Test
  void dnsChangeMovesTheStoreAndDiscardsALateGrant() {
    RedisLockStore store = storeOnName();
    HeldReplies replies = proxy.holdReplies();
    CompletableFuture<Grant> late = acquire(store, "late").toFuture();
    await().atMost(LIMIT).until(() -> former.commandAsLong("EXISTS", "late") == 1);

    dns.resolveTo(promoted.port());

    assertMoved(store);
    replies.release();
    assertThat(late)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(StoreFailure.class, e -> assertThat(e.isInDoubt()).isTrue());
  }

  @Test
  void dnsChangeIsFollowedWithoutPermissionForInfo() {
    Stream.of(former, promoted).forEach(each -> each.command("ACL", "SETUSER", "default", "-info"));
    RedisLockStore store = storeOnName();

    dns.resolveTo(promoted.port());

    assertMoved(store);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void dnsOutageOrAnotherAddressOfTheSameServerKeepsTheConnection(boolean outage) {
    RedisLockStore store = storeOnName();

    dns.resolveTo(outage ? new int[0] : new int[] {former.port()});
    int lookups = dns.lookups() + (outage ? 2 : 4);
    await().atMost(LIMIT).until(() -> dns.lookups() >= lookups);

    assertThat(get(acquire(store, "next"))).isInstanceOf(Grant.Granted.class);
    assertThat(proxy.connections()).isOne();
    assertThat(changes).isEmpty();
  }

  @Test
  void storeStaysOnNewPrimaryAfterDnsRepliesAlternate() {
    RedisLockStore store = storeOnName();
    dns.resolveTo(promoted.port());
    assertMoved(store);

    dns.rotate(proxy.port(), promoted.port());
    dns.awaitLookups(3);
    dns.resolveTo(promoted.port());
    dns.awaitLookups(2);

    get(acquire(store, "last"));
    assertThat(promoted.commandAsLong("EXISTS", "last")).isOne();
    assertThat(changes).hasSize(1);
  }

  @Test
  void staleDnsReplyAfterFailoverDoesNotMoveStoreBack() {
    RedisLockStore store = storeOnName();
    dns.resolveTo(promoted.port());
    await().atMost(LIMIT).until(() -> !changes.isEmpty());

    dns.resolveTo(proxy.port());

    assertMoved(store);
  }

  @Test
  void secondPrimaryWithHighLatencySuspendsLocking() {
    promoted.command("REPLICAOF", former.host(), "" + former.port());
    FaultProxy distant = lockers.closing(FaultProxy.before(promoted));
    distant.delayReplies(Duration.ofMillis(600));
    RedisLockStore store =
        started(
            RedisLockStore.create(
                lockers.client(),
                List.of(ReplicaPairTestBase.uri(former), RedisURI.create(distant.uri()))));

    promoted.command("REPLICAOF", "NO", "ONE");

    await()
        .atMost(LIMIT)
        .during(Duration.ofSeconds(2))
        .untilAsserted(
            () ->
                assertThat(RedisStoreTestBase.failure(acquire(store, "first")))
                    .hasMessageContaining("claim to be the primary"));
  }

  @Test
  void clientWithDefaultUriFollowsReplicaToPrimary() {
    promoted.command("REPLICAOF", former.host(), "" + former.port());
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.closing(RedisClient.create(promoted.uri()))));

    ReplicaPairTestBase.withRetries(acquire(store, "first"));

    assertThat(former.commandAsLong("EXISTS", "first")).isOne();
  }

  @Test
  void storeMovesWhenNewConnectionReachesAnotherServer() {
    RedisLockStore store =
        started(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));

    proxy.leadTo(promoted);
    Disposable waiter = store.wakeUps(LockKeys.of("other"), null).subscribe();

    assertMoved(store);
    waiter.dispose();
  }

  @Test
  void lockMissingOnNewPrimaryIsLostBeforeNextRefresh() {
    Lock lock = get(lockers.over(storeOnName()).acquire("held", OPTIONS));

    dns.resolveTo(promoted.port());

    await().atMost(LIMIT).untilAsserted(() -> assertThat(lock.isValid()).isFalse());
  }

  @Test
  void secondPrimaryInAListSuspendsLockingUntilOneIsDemoted() {
    promoted.command("REPLICAOF", former.host(), "" + former.port());
    RedisLockStore store =
        started(
            RedisLockStore.create(
                lockers.client(),
                List.of(ReplicaPairTestBase.uri(former), ReplicaPairTestBase.uri(promoted))));

    promoted.command("REPLICAOF", "NO", "ONE");
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(RedisStoreTestBase.failure(acquire(store, "first")))
                    .hasMessageContaining("claim to be the primary"));

    former.command("REPLICAOF", promoted.host(), "" + promoted.port());
    assertMoved(store);
  }

  @Test
  void storeThatFollowedItsReplicaReturnsWhenTheReplicaIsPromoted() {
    RedisLockStore store = storeOnReplica(lockers.client());

    promoted.command("REPLICAOF", "NO", "ONE");

    await().atMost(LIMIT).until(() -> changes.contains(promoted.host() + ":" + promoted.port()));
    assertMoved(store);
  }

  @Test
  void pollingStopsWhenClientWithSharedResourcesShutsDown() {
    RedisClient client = lockers.closing(RedisClient.create(lockers.client().getResources()));
    storeOnReplica(client);
    Callable<Boolean> polled =
        () -> promoted.commandAsString("CLIENT", "LIST").contains("cmd=role");
    await().atMost(LIMIT).during(Duration.ofMillis(500)).until(polled);

    client.shutdown();

    await().atMost(LIMIT).during(Duration.ofSeconds(2)).until(() -> !polled.call());
  }

  private RedisLockStore storeOnReplica(RedisClient client) {
    promoted.command("REPLICAOF", former.host(), "" + former.port());
    RedisLockStore store = RedisLockStore.create(client, ReplicaPairTestBase.uri(promoted));
    get(store.warmUp());
    ReplicaPairTestBase.withRetries(acquire(store, "first"));
    return started(store);
  }
}
