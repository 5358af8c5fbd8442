// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.resource.ClientResources;
import io.monolock.redis.HandshakeRace.Late;
import io.monolock.redis.connection.ConnectionFactory.ConnectAttempt;
import io.monolock.redis.connection.Connector;
import io.monolock.redis.connection.PipelinedConnection;
import io.monolock.store.StoreFailure;
import io.monolock.store.StoreProblem.Reason;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisServer;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import reactor.core.publisher.Mono;

/** A rejected login is a permanent error, even if Lettuce loses the server's reply once. */
class RejectedLoginTest {

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer server = lockers.closing(RedisServer.start());
  private final HandshakeRace race = lockers.closing(new HandshakeRace());
  private final RedisClient client = lockers.closing(RedisClient.create(race.resources));

  private static RedisURI wrongLogin(RedisServer server) {
    return RedisURI.create(server.uri().replace("://", "://shop:mistyped@"));
  }

  private RedisClusterClient clusterClient(RedisURI seed) {
    return lockers.closing(RedisClusterClient.create(race.resources, seed));
  }

  private StoreFailure failureOf(RedisLockStore store) {
    return catchThrowableOfType(StoreFailure.class, () -> get(lockers.store(store).warmUp()));
  }

  private void assertRejected(RedisLockStore store) {
    StoreFailure failure = failureOf(store);
    assertThat(failure).hasMessageContaining("WRONGPASS");
    assertThat(failure.reason()).isEqualTo(Reason.PERMISSION);
    assertThat(failure.isTransient()).isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void singleServerRejectsLogin(Late late) {
    race.lose(late, server.port(), 1);

    assertRejected(RedisLockStore.create(client, wrongLogin(server)));
  }

  @ParameterizedTest
  @EnumSource
  @SuppressWarnings("deprecation") // All supported versions of Lettuce have this provider.
  void providedCredentialsAreRejected(Late late) {
    RedisURI uri = RedisURI.create(server.uri());
    RedisCredentialsProvider provider = () -> Mono.just(RedisCredentials.just("shop", "mistyped"));
    uri.setCredentialsProvider(provider);
    race.lose(late, server.port(), 1);

    assertRejected(RedisLockStore.create(client, uri));
  }

  @ParameterizedTest
  @EnumSource
  void listedServersRejectLogin(Late late) {
    RedisServer other = lockers.closing(RedisServer.start());
    loseEveryOtherRefusal(late, server);
    loseEveryOtherRefusal(late, other);

    assertRejected(RedisLockStore.create(client, List.of(wrongLogin(server), wrongLogin(other))));
  }

  /** The login fails before any command could show that this server is not a Sentinel. */
  @ParameterizedTest
  @EnumSource
  void sentinelRejectsLogin(Late late) {
    RedisURI uri =
        RedisURI.builder().withSentinel(wrongLogin(server)).withSentinelMasterId("shop").build();
    loseEveryOtherRefusal(late, server);

    assertRejected(RedisLockStore.create(client, uri));
  }

  /** A monitor connects for each check. Its second check is the first that can fail a call. */
  private void loseEveryOtherRefusal(Late late, RedisServer server) {
    IntStream.range(1, 100).forEach(check -> race.lose(late, server.port(), 2 * check));
  }

  @ParameterizedTest
  @EnumSource
  void clusterSeedRejectsLogin(Late late) {
    race.lose(late, server.port(), 1);

    assertRejected(RedisLockStore.create(clusterClient(wrongLogin(server))));
  }

  @ParameterizedTest
  @EnumSource
  void unreadableClusterSeedRejectsLogin(Late late) {
    AtomicBoolean isReadable = new AtomicBoolean();
    RedisClusterClient cluster =
        new RedisClusterClient(race.resources, List.of(wrongLogin(server))) {
          @Override
          protected Iterable<RedisURI> getInitialUris() {
            return isReadable.get() ? super.getInitialUris() : List.of();
          }
        };
    RedisLockStore store = RedisLockStore.create(lockers.closing(cluster));
    isReadable.set(true);
    race.lose(late, server.port(), 1);

    assertRejected(store);
  }

  @ParameterizedTest
  @EnumSource
  void clusterNodeRejectsLogin(Late late) {
    RedisServer node =
        lockers.closing(
            RedisServer.builder()
                .config("cluster-enabled", "yes")
                .config("cluster-announce-ip", server.host())
                .start());
    node.command("CLUSTER", "ADDSLOTS", "0");
    RedisURI seed = RedisURI.create(lockers.closing(FaultProxy.before(node)).uri());
    race.lose(late, node.port(), 1);

    assertRejected(RedisLockStore.builder(clusterClient(seed), wrongLogin(node)).build());
  }

  @ParameterizedTest
  @EnumSource
  void connectIsRepeatedOnlyOnce(Late late) {
    race.lose(late, server.port(), 1);
    race.lose(late, server.port(), 2);

    assertThat(connectsUntilFailure(false)).isEqualTo(2);
  }

  @Test
  void reportedRefusalIsNotRepeated() {
    assertThat(connectsUntilFailure(false)).isEqualTo(1);
  }

  @Test
  void refusedConnectionIsNotRepeated() {
    server.stop();

    assertThat(connectsUntilFailure(false)).isEqualTo(1);
  }

  @Test
  void supersededAttemptIsNotRepeated() {
    race.lose(Late.CLOSE, server.port(), 1);

    assertThat(connectsUntilFailure(true)).isEqualTo(1);
  }

  /** The shutdown closes the channel, and a connect on the stopped event loops would never end. */
  @Test
  void clientShutdownDuringLoginFailsTheCall() {
    ClientResources shared = ClientResources.create();
    lockers.closing(() -> shared.shutdown(0, 2, TimeUnit.SECONDS).get());
    RedisClient stopping = lockers.closing(RedisClient.create(shared));
    FaultProxy proxy = lockers.closing(FaultProxy.before(server));
    proxy.dropReplies(true);
    RedisURI uri = RedisURI.create(proxy.uri() + "?timeout=1h&clientName=stopping");
    var ready = lockers.store(RedisLockStore.create(stopping, uri)).warmUp().toFuture();
    await().until(() -> server.commandAsString("CLIENT", "LIST").contains("name=stopping"));

    stopping.shutdown();

    assertThat(ready)
        .failsWithin(Lockers.LIMIT)
        .withThrowableThat()
        .withCauseInstanceOf(StoreFailure.class);
  }

  /** Uses no store, whose monitors would also connect. */
  private int connectsUntilFailure(boolean isSuperseded) {
    ConnectAttempt attempt =
        new ConnectAttempt() {
          @Override
          public void own(PipelinedConnection connection) {}

          @Override
          public boolean isSuperseded() {
            return isSuperseded;
          }
        };
    assertThat(new Connector().connect(client, wrongLogin(server), attempt))
        .failsWithin(Lockers.LIMIT)
        .withThrowableOfType(ExecutionException.class);
    return race.connectsTo(server.port());
  }
}
