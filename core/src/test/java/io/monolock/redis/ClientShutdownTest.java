// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.store.DelegatingLockStore;
import io.monolock.store.LockStore;
import io.monolock.store.ReleaseRequest;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisSentinels;
import io.monolock.test.RedisServer;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;
import reactor.test.scheduler.VirtualTimeScheduler;

/** The warning must be logged when the shutdown returns, because the process may then end. */
class ClientShutdownTest {

  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofHours(1)).waitAtMost(LIMIT);

  @RegisterExtension final Lockers lockers = new Lockers();

  private RedisClient clientOfNewServer() {
    return RedisClient.create(lockers.closing(RedisServer.start()).uri());
  }

  private static ReactiveLocker lockerOver(LockStore store) {
    return ReactiveLocker.builder(store).commandTimeout(LIMIT).closeTimeout(Duration.ZERO).build();
  }

  private static List<String> warningsAtShutdownOf(AbstractRedisClient client) {
    return warningsDuring(client::shutdown);
  }

  private static List<String> warningsDuring(Runnable action) {
    try (CapturedLog log = new CapturedLog()) {
      action.run();
      return log.lines("WARN").stream().filter(line -> line.contains("io.monolock")).toList();
    }
  }

  private static void assertHeldKeyIsReported(AbstractRedisClient client, LockStore store) {
    ReactiveLocker locker = lockerOver(store);
    Lock unused = get(locker.acquire("order:42", OPTIONS));
    Mono<Void> close = locker.close();

    List<String> warnings = warningsAtShutdownOf(client);

    get(close);
    assertThat(warnings).singleElement().asString().contains("[order:42]", "close()", "Subscribe");
  }

  @Test
  void heldKeyIsReported() {
    RedisClient client = clientOfNewServer();

    assertHeldKeyIsReported(client, RedisLockStore.create(client));
  }

  @Test
  @Tag("thorough")
  void heldKeyIsReportedWithSentinels() {
    RedisClient client = RedisClient.create(lockers.closing(RedisSentinels.start()).uri());

    assertHeldKeyIsReported(client, RedisLockStore.create(client));
  }

  @Test
  @Tag("thorough")
  void heldKeyIsReportedInCluster() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisClusterClient client =
        RedisClusterClient.create(cluster.uris().stream().map(RedisURI::create).toList());

    assertHeldKeyIsReported(client, RedisLockStore.create(client));
  }

  /** A shutdown does not wait for event loops that another client uses, as with Sentinel. */
  @Test
  void heldKeyIsReportedBeforeTheEventLoopAnnouncesTheDisconnect() {
    NettyCustomizer withoutDisconnects =
        new NettyCustomizer() {
          @Override
          public void afterChannelInitialized(Channel channel) {
            channel
                .pipeline()
                .addFirst(
                    new ChannelInboundHandlerAdapter() {
                      @Override
                      public void channelInactive(ChannelHandlerContext context) {}
                    });
          }
        };
    ClientResources shared = ClientResources.builder().nettyCustomizer(withoutDisconnects).build();
    try {
      RedisClient client = RedisClient.create(shared, lockers.closing(RedisServer.start()).uri());

      assertHeldKeyIsReported(client, RedisLockStore.create(client));
    } finally {
      shared.shutdown().awaitUninterruptibly();
    }
  }

  private static void loseReplyToGrant(
      ReactiveLocker locker, FaultProxy proxy, RedisServer server) {
    get(locker.acquire("loads the script", OPTIONS).flatMap(Lock::release));
    proxy.dropReplies(true);
    locker.acquire("order:42", OPTIONS).subscribe(lock -> {}, e -> {});
    await().until(() -> server.commandAsLong("EXISTS", "order:42") == 1);
  }

  @Test
  void keyWhoseGrantIsInFlightIsReported() {
    RedisServer server = lockers.closing(RedisServer.start());
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    RedisClient client = RedisClient.create(proxy.uri());
    ReactiveLocker locker = lockerOver(RedisLockStore.create(client));
    loseReplyToGrant(locker, proxy, server);

    List<String> warnings = warningsAtShutdownOf(client);

    get(locker.close());
    assertThat(warnings).singleElement().asString().contains("[order:42]", "close()");
  }

  @Test
  void closedLockerIsNotReported() {
    RedisClient client = clientOfNewServer();
    ReactiveLocker locker =
        ReactiveLocker.builder(RedisLockStore.create(client))
            .commandTimeout(LIMIT)
            .closeTimeout(LIMIT)
            .build();
    Lock unused = get(locker.acquire("order:42", OPTIONS));
    get(locker.close());

    assertThat(warningsAtShutdownOf(client)).isEmpty();
  }

  @Test
  void lockerWithoutKeysIsNotReported() {
    RedisClient client = clientOfNewServer();
    ReactiveLocker locker = lockerOver(RedisLockStore.create(client));
    get(locker.acquire("order:42", OPTIONS).flatMap(Lock::release));

    assertThat(warningsAtShutdownOf(client)).isEmpty();
    get(locker.close());
  }

  @Test
  void storeThatIsClosedBeforeItsLockerIsReportedThroughDecorator() {
    LockStore store = RedisLockStore.create(lockers.closing(clientOfNewServer()));
    ReactiveLocker locker = lockerOver(new DelegatingLockStore(store) {});
    Lock unused = get(locker.acquire("order:42", OPTIONS));

    List<String> warnings = warningsDuring(() -> get(store.close()));

    get(locker.close());
    assertThat(warnings).singleElement().asString().contains("[order:42]", "store was closed");
  }

  private static LockStore withoutReleases(RedisClient client) {
    return new DelegatingLockStore(RedisLockStore.create(client)) {
      @Override
      public Mono<Boolean> release(ReleaseRequest request) {
        return Mono.never();
      }
    };
  }

  @Test
  void closeThatHasNotFinishedIsReported() {
    RedisClient client = clientOfNewServer();
    VirtualTimeScheduler time = VirtualTimeScheduler.create();
    ReactiveLocker locker = ReactiveLocker.builder(withoutReleases(client)).timer(time).build();
    Lock unused = get(locker.acquire("order:42", OPTIONS));
    locker.close().subscribe();

    assertThat(warningsAtShutdownOf(client))
        .singleElement()
        .asString()
        .contains("[order:42]", "wait for it");
    time.advanceTimeBy(Duration.ofMinutes(1));
  }

  @Test
  void lockerThatClosesItsOwnStoreIsNotBlamedForUnansweredAttempt() {
    RedisServer server = lockers.closing(RedisServer.start());
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    ReactiveLocker locker =
        lockerOver(RedisLockStore.create(lockers.closing(RedisClient.create(proxy.uri()))));
    loseReplyToGrant(locker, proxy, server);

    assertThat(warningsDuring(() -> get(locker.close())))
        .noneMatch(line -> line.contains("ReactiveLocker.close()"));
  }
}
