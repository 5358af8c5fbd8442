// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.event.command.CommandListener;
import io.lettuce.core.event.command.CommandStartedEvent;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.test.CommandProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** A provider announces that its endpoint is moving, and keeps serving on it meanwhile. */
@ExtendWith(RedisExtension.class)
class MaintenanceTest {
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofSeconds(30));

  @RegisterExtension final Lockers lockers = new Lockers();

  private final AtomicInteger scriptsOfApplicationClient = new AtomicInteger();
  private final CommandProxy provider;
  private volatile String notice = "";

  MaintenanceTest(RedisServer server) {
    provider = CommandProxy.before(server, this::newConnection);
  }

  @AfterEach
  void closeProvider() {
    provider.close();
  }

  /** A connection that has asked for notices gets one at once, or before its next PONG. */
  private CommandProxy.Rule newConnection() {
    AtomicBoolean asked = new AtomicBoolean();
    return command -> {
      if (command.contains("MAINT_NOTIFICATIONS")) {
        asked.set(true);
        return Optional.of(("+OK\r\n" + notice).strip());
      }
      return asked.get() && command.get(0).equals("PING")
          ? Optional.of(notice + "+PONG")
          : Optional.empty();
    };
  }

  private void announce(int seconds) {
    notice = ">4\r\n+MOVING\r\n:1\r\n:" + seconds + "\r\n$11\r\n127.0.0.1:1\r\n";
  }

  private RedisLockStore store() {
    RedisClient client = lockers.client();
    client.addListener(
        new CommandListener() {
          @Override
          public void commandStarted(CommandStartedEvent event) {
            if (event.getCommand().getType() == CommandType.EVALSHA) {
              scriptsOfApplicationClient.incrementAndGet();
            }
          }
        });
    return RedisLockStore.create(client, RedisURI.create(provider.uri()));
  }

  /** Includes calls that the locker never repeats. */
  private static void lockAndInspect(ReactiveLocker locker) {
    get(locker.inspect("job"));
    Mono<String> job =
        locker.tryWithLock("job", OPTIONS, lock -> lock.extend(OPTIONS.ttl()).thenReturn("done"));
    assertThat(get(job)).isEqualTo("done");
  }

  @Test
  void noticeOnOpenConnectionFailsNoCall() {
    RedisLockStore store = store();
    ReactiveLocker locker = lockers.over(store);
    Lock held = get(locker.acquire("held", OPTIONS));

    announce(600);
    get(store.health());

    IntStream.range(0, 20).forEach(i -> lockAndInspect(locker));
    assertThat(get(held.release())).isTrue();
  }

  /** A notice can arrive just after a command has been given the connection. */
  @Test
  void retiredConnectionStillAnswersWhileItDrains() {
    RedisLockStore store = store();
    get(store.warmUp());
    PipelinedConnection connection = Lockers.awaitConnection(store);

    var reply =
        connection.<String>send(
            redis -> {
              connection.retire();
              return redis.ping();
            });

    assertThat(reply).succeedsWithin(LIMIT).isEqualTo("PONG");
  }

  @Test
  void storeCanStartDuringMaintenance() {
    announce(600);

    lockAndInspect(lockers.over(store()));
  }

  @Test
  void applicationClientIsUsedAgainAfterAnnouncedTime() {
    announce(1);
    ReactiveLocker locker = lockers.over(store());
    lockAndInspect(locker);
    notice = "";

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              lockAndInspect(locker);
              return scriptsOfApplicationClient.get() > 0;
            });
  }

  @Test
  void lostLockIsNoticedWhenAnnouncedTimeEnds(RedisServer server) {
    announce(1);
    Lock lock = get(lockers.over(store()).acquire("held", LockOptions.of(Duration.ofHours(1))));
    server.command("DEL", "held");
    notice = ""; // Until now, a check that came too early was followed by another.

    await().atMost(LIMIT).until(() -> !lock.isValid());
  }

  @Test
  @Tag("thorough")
  void clusterConnectionsDoNotAskForNotices() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    List<String> sent = new CopyOnWriteArrayList<>();
    ClientResources resources =
        ClientResources.builder()
            .nettyCustomizer(
                new NettyCustomizer() {
                  @Override
                  public void afterChannelInitialized(Channel channel) {
                    channel.pipeline().addFirst(new Recorder(sent));
                  }
                })
            .build();
    lockers.closing(() -> resources.shutdown(0, 2, TimeUnit.SECONDS).get());
    RedisClusterClient client =
        lockers.closing(RedisClusterClient.create(resources, cluster.uris().get(0)));

    lockAndInspect(lockers.over(RedisLockStore.create(client)));

    assertThat(String.join("", sent))
        .contains("HELLO", "EVALSHA")
        .doesNotContain("MAINT_NOTIFICATIONS");
  }

  private static final class Recorder extends ChannelOutboundHandlerAdapter {
    private final List<String> sent;

    Recorder(List<String> sent) {
      this.sent = sent;
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise)
        throws Exception {
      sent.add(((ByteBuf) message).toString(StandardCharsets.UTF_8));
      super.write(context, message, promise);
    }
  }
}
