// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.Commands;
import io.monolock.redis.connection.ReconnectingConnection;
import io.monolock.redis.connection.Topology;
import io.monolock.redis.durability.GrantRules;
import io.monolock.redis.primary.PrimaryTopology;
import io.monolock.redis.support.SharedTimer;
import io.monolock.redis.waiting.WakeUps;
import io.monolock.store.StoreEvent;
import io.monolock.store.StoreEvent.PrimaryChanged;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** A holder learns that Redis has lost its lock when Redis is back, not at the next refresh. */
@Tag("thorough")
class RestartTest {
  /** No refresh is due during a test. */
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1));

  @RegisterExtension final Lockers lockers = new Lockers();

  private RedisServer server() {
    return lockers.closing(RedisServer.start());
  }

  private static void assertLostAfter(ReactiveLocker locker, Runnable restart) {
    Lock lock = get(locker.acquire("leader", OPTIONS));

    restart.run();

    assertThatThrownBy(() -> get(lock.keepAlive()))
        .isInstanceOfSatisfying(
            LockLostException.class,
            e -> assertThat(e.reason()).isEqualTo(LockLostException.Reason.TAKEN));
  }

  private static void restartEmpty(RedisServer server) {
    server.kill();
    server.restartEmpty();
  }

  @Test
  void singleServer() {
    RedisServer server = server();

    assertLostAfter(lockers.on(server.uri()), () -> restartEmpty(server));
  }

  @Test
  void clientWithUnknownUri() {
    RedisServer server = server();
    RedisClient client = lockers.closing(RedisClient.create(server.uri()));
    Topology topology =
        lockers.closing(
                new Closing(
                    PrimaryTopology.ofUnknownUri(client, new WakeUps(), () -> GrantRules.DEFAULT)))
            .topology;
    get(topology.warmUp());
    CompletableFuture<StoreEvent> signal = topology.events().asFlux().next().toFuture();

    server.kill();

    assertThat(signal).succeedsWithin(LIMIT);
  }

  private record Closing(Topology topology) implements AutoCloseable {
    @Override
    public void close() {
      get(topology.close());
    }
  }

  @Test
  void clusterNodeThatKeepsItsSlots() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisServer owner = cluster.ownerOf("leader").server();

    assertLostAfter(
        lockers.on(cluster),
        () -> {
          owner.command("FLUSHALL");
          owner.command("CLIENT", "KILL", "TYPE", "normal");
        });
  }

  @Test
  void sentinelPrimaryThatIsNotReplaced() {
    RedisSentinels sentinels = lockers.closing(RedisSentinels.start());
    RedisServer primary = sentinels.master().server();

    assertLostAfter(
        lockers.on(sentinels.uri()),
        () -> {
          primary.command("FLUSHALL");
          primary.command("CLIENT", "KILL", "TYPE", "normal");
        });
  }

  @Test
  void connectionsThatStoreClosesAreNotSignalled() {
    RedisServer server = server();
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(), RedisURI.create(server.uri())));
    List<String> signals = new CopyOnWriteArrayList<>();
    store
        .events()
        .ofType(PrimaryChanged.class)
        .map(PrimaryChanged::primary)
        .subscribe(signals::add);
    ReconnectingConnection main = store.topology.primaries().blockFirst(LIMIT);

    get(Commands.whenReady(main)).retire();
    get(Commands.whenReady(main));
    get(store.close());
    get(SharedTimer.delay(Duration.ZERO));

    assertThat(signals).isEmpty();
  }

  /** Releasing this many locks within the command timeout needs the processors for itself. */
  @Test
  @Tag("alone")
  void manyLocksSurviveOutageAndFlappingLink() {
    long connections = connectionsOpenedInOutage(OPTIONS, lock -> {}, 20, Duration.ofMinutes(3));

    assertThat(connections).isLessThan(100);
  }

  /** Refreshing this many locks within their TTL needs the processors for itself. */
  @Test
  @Tag("full")
  @Tag("alone")
  void manyRefreshedLocksSurviveOutageAndFlappingLink() {
    long connections =
        connectionsOpenedInOutage(
            LockOptions.of(Duration.ofSeconds(45)),
            lock -> lock.keepAlive().subscribe(null, lost -> {}),
            50,
            LIMIT);

    assertThat(connections).isLessThan(200);
  }

  /** Asserts that of 100,000 locks, only the two that are deleted after the outage are lost. */
  private long connectionsOpenedInOutage(
      LockOptions options, Consumer<Lock> onAcquired, int flaps, Duration detectionLimit) {
    int count = 100_000;
    RedisServer server = server();
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    ReactiveLocker locker = lockers.on(proxy.uri());

    List<Lock> locks =
        get(
            Flux.range(0, count)
                .flatMapSequential(i -> locker.acquire("key" + i, options), 500)
                .doOnNext(onAcquired)
                .collectList());
    long connections = proxy.accepted();

    proxy.refuse();
    proxy.cut();
    get(Mono.delay(Duration.ofSeconds(10)));
    proxy.accept();
    Flux.interval(Duration.ofMillis(200)).take(flaps).toIterable().forEach(tick -> proxy.cut());
    server.command("DEL", "key0", "key" + (count - 1));
    proxy.cut();

    await()
        .atMost(detectionLimit)
        .until(() -> !locks.get(0).isValid() && !locks.get(count - 1).isValid());
    assertThat(locks.stream().filter(Lock::isValid).count()).isEqualTo(count - 2);
    return proxy.accepted() - connections;
  }
}
