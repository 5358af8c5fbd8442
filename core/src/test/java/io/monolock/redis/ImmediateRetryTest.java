// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.store.StoreFailure;
import io.monolock.test.RedisServer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

/**
 * A call that is resubscribed without a delay asks the servers again. If it received the previous
 * result instead, an unbounded retry would spin on the thread that delivers that result.
 */
@Tag("thorough")
class ImmediateRetryTest {

  private static final int CALLS = 4;

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisServer node =
      lockers.closing(RedisServer.builder().config("cluster-enabled", "yes").start());
  private final RedisURI uri = RedisURI.create(node.uri());
  private final HandshakeRace network = lockers.closing(new HandshakeRace());
  private final RedisLockStore cluster =
      lockers.store(
          RedisLockStore.create(
              lockers.closing(RedisClusterClient.create(network.resources, uri))));

  static Stream<Named<Function<RedisLockStore, Mono<?>>>> calls() {
    return Stream.of(
        Named.of("warmUp", RedisLockStore::warmUp),
        Named.of("inspect", store -> store.inspect("a")),
        Named.of("list", store -> store.list("a").then()),
        Named.of("warnings", store -> store.warnings().then()));
  }

  private void assertEachRetryConnects(Mono<?> call) {
    int before = network.connectsTo(node.port());

    assertThatThrownBy(() -> get(call.retry(CALLS - 1))).isInstanceOf(StoreFailure.class);

    assertThat(network.connectsTo(node.port()) - before).isGreaterThanOrEqualTo(CALLS);
  }

  @ParameterizedTest
  @MethodSource("calls")
  void eachRetryAsksUnreachableCluster(Function<RedisLockStore, Mono<?>> call) {
    node.stop();

    assertEachRetryConnects(call.apply(cluster));
  }

  @Test
  void eachRetryLooksForOwnerOfSlot() {
    node.command("CLUSTER", "ADDSLOTS", "0");

    assertEachRetryConnects(cluster.inspect("a"));
  }

  @Test
  void eachRetryAsksKnownOwnerThatIsDown() {
    node.command("CLUSTER", "ADDSLOTS", "" + node.commandAsLong("CLUSTER", "KEYSLOT", "a"));
    get(cluster.warmUp());
    node.stop();
    // This call may still use the lost connection.
    get(cluster.inspect("a").onErrorComplete());

    assertEachRetryConnects(cluster.inspect("a"));
  }

  @Test
  void eachRepeatAsksClusterWithoutSlots() {
    get(cluster.warmUp().repeat(CALLS - 1).then());

    assertThat(network.connectsTo(node.port())).isGreaterThanOrEqualTo(CALLS);
  }

  @Test
  void retryOfWarmUpDoesNotRunOnTheClosingThread() {
    node.stop();
    Thread closing = Thread.currentThread();
    var retries = cluster.warmUp().retry(100).materialize().map(any -> Thread.currentThread());
    CompletableFuture<Thread> gaveUpOn = retries.toFuture();

    get(cluster.close());

    assertThat(gaveUpOn.getNow(null)).isNotSameAs(closing);
    gaveUpOn.cancel(false);
  }

  @Test
  void eachRetryConnectsInOtherTopologies() {
    node.stop();
    RedisClient client = lockers.closing(RedisClient.create(network.resources));
    RedisURI sentinel = RedisURI.builder().withSentinel(uri).withSentinelMasterId("shop").build();

    for (RedisLockStore store :
        List.of(
            RedisLockStore.create(client, uri),
            RedisLockStore.create(client, List.of(uri)),
            RedisLockStore.create(client, sentinel))) {
      assertEachRetryConnects(lockers.store(store).inspect("a"));
      get(store.close());
    }
  }
}
