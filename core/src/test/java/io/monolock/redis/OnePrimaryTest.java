// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.store.Grant;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.test.FaultProxy;
import io.monolock.test.HeldReplies;
import io.monolock.test.RedisServer;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Mono;

/** Without Sentinels, a store never uses two writable servers at once. */
class OnePrimaryTest {

  private static final String NAME = "redis://primary.invalid";
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer former = lockers.closing(RedisServer.start());
  private final RedisServer promoted = lockers.closing(RedisServer.start());
  private final FaultProxy proxy = lockers.closing(FaultProxy.before(former));
  private final StubDns dns = new StubDns();
  private final List<String> changes = new CopyOnWriteArrayList<>();

  private RedisLockStore started(RedisLockStore store) {
    lockers.store(store).primaryChanges().subscribe(changes::add);
    get(store.warmUp());
    assertThat(get(acquire(store, "first"))).isInstanceOf(Grant.Granted.class);
    return store;
  }

  private RedisLockStore storeOnName() {
    dns.port = proxy.port();
    ClientResources resources = ClientResources.builder().addressResolverGroup(dns).build();
    lockers.closing(() -> resources.shutdown(0, 2, TimeUnit.SECONDS).await());
    return started(RedisLockStore.create(lockers.closing(RedisClient.create(resources, NAME))));
  }

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(LockKeys.of(key), StoreOnRedis.ALICE, "", OPTIONS.ttl(), false);
  }

  private void assertMoved(RedisLockStore store) {
    await().atMost(LIMIT).until(() -> !changes.isEmpty());
    OnPair.inTime(acquire(store, "next"));
    assertThat(promoted.commandAsLong("EXISTS", "next")).isOne();
  }

  @Test
  void dnsChangeMovesTheStoreAndDiscardsALateGrant() {
    RedisLockStore store = storeOnName();
    HeldReplies replies = proxy.holdReplies();
    CompletableFuture<Grant> late = acquire(store, "late").toFuture();
    await().atMost(LIMIT).until(() -> former.commandAsLong("EXISTS", "late") == 1);

    dns.port = promoted.port();

    assertMoved(store);
    replies.release();
    assertThat(late)
        .failsWithin(LIMIT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(StoreFailure.class, e -> assertThat(e.isInDoubt()).isTrue());
  }

  @Test
  @Tag("thorough")
  void dnsChangeIsFollowedWithoutPermissionForInfo() {
    Stream.of(former, promoted).forEach(each -> each.command("ACL", "SETUSER", "default", "-info"));
    RedisLockStore store = storeOnName();

    dns.port = promoted.port();

    assertMoved(store);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("thorough")
  void dnsOutageOrAnotherAddressOfTheSameServerKeepsTheConnection(boolean outage) {
    RedisLockStore store = storeOnName();

    dns.port = outage ? 0 : former.port();
    int lookups = dns.lookups.get() + (outage ? 2 : 4);
    await().atMost(LIMIT).until(() -> dns.lookups.get() >= lookups);

    assertThat(get(acquire(store, "next"))).isInstanceOf(Grant.Granted.class);
    assertThat(proxy.connections()).isOne();
    assertThat(changes).isEmpty();
  }

  @Test
  void secondConnectionThatReachesAnotherServerMovesTheFirst() {
    RedisLockStore store =
        started(RedisLockStore.create(lockers.client(), RedisURI.create(proxy.uri())));

    proxy.leadTo(promoted);
    Disposable waiter = store.wakeUps(LockKeys.of("other")).subscribe();

    assertMoved(store);
    waiter.dispose();
  }

  @Test
  @Tag("thorough")
  void heldLockThatTheNewPrimaryLacksIsLostLongBeforeItsNextRefresh() {
    Lock lock = get(lockers.over(storeOnName()).acquire("held", OPTIONS));

    dns.port = promoted.port();

    await().atMost(LIMIT).untilAsserted(() -> assertThat(lock.isValid()).isFalse());
  }

  @Test
  void secondPrimaryInAListSuspendsLockingUntilOneIsDemoted() {
    promoted.command("REPLICAOF", former.host(), "" + former.port());
    RedisLockStore store =
        started(
            RedisLockStore.create(
                lockers.client(), List.of(OnPair.uri(former), OnPair.uri(promoted))));

    promoted.command("REPLICAOF", "NO", "ONE");
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () ->
                assertThat(StoreOnRedis.failure(acquire(store, "first")))
                    .hasMessageContaining("claim to be the primary"));

    former.command("REPLICAOF", promoted.host(), "" + promoted.port());
    assertMoved(store);
  }

  @Test
  @Tag("thorough")
  void storeThatFollowedItsReplicaReturnsWhenTheReplicaIsPromoted() {
    RedisLockStore store = storeOnReplica(lockers.client());

    promoted.command("REPLICAOF", "NO", "ONE");

    await().atMost(LIMIT).until(() -> changes.contains(promoted.host() + ":" + promoted.port()));
    assertMoved(store);
  }

  @Test
  @Tag("thorough")
  void pollingStopsWithAClientWhoseResourcesAreShared() {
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
    RedisLockStore store = RedisLockStore.create(client, OnPair.uri(promoted));
    get(store.warmUp());
    OnPair.inTime(acquire(store, "first"));
    return started(store);
  }

  /** Resolves every name to a port on the loopback interface, and fails while that port is 0. */
  private static final class StubDns extends AddressResolverGroup<InetSocketAddress> {

    final AtomicInteger lookups = new AtomicInteger();
    volatile int port;

    private InetSocketAddress lookUp() throws UnknownHostException {
      lookups.incrementAndGet();
      if (port == 0) {
        throw new UnknownHostException("outage");
      }
      return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    }

    @Override
    protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
      return new AbstractAddressResolver<>(executor, InetSocketAddress.class) {
        @Override
        protected boolean doIsResolved(InetSocketAddress address) {
          return !address.isUnresolved();
        }

        @Override
        protected void doResolve(InetSocketAddress name, Promise<InetSocketAddress> result)
            throws UnknownHostException {
          result.trySuccess(lookUp());
        }

        @Override
        protected void doResolveAll(InetSocketAddress name, Promise<List<InetSocketAddress>> result)
            throws UnknownHostException {
          result.trySuccess(List.of(lookUp()));
        }
      };
    }
  }
}
