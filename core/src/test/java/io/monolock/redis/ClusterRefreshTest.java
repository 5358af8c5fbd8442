// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.LockInfo;
import io.monolock.store.LockKeys;
import io.monolock.test.CapturedLog;
import io.monolock.test.FaultProxy;
import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.core.publisher.Mono;

/** How a store learns the topology of a cluster. */
@Tag("thorough")
class ClusterRefreshTest {
  private static final Duration PROMPTLY = Duration.ofSeconds(10);

  @RegisterExtension final Lockers lockers = new Lockers();

  private static Mono<Grant> acquire(RedisLockStore store, String key) {
    return store.acquire(
        new AcquireRequest(
            LockKeys.of(key), RedisStoreTestBase.ALICE, "", Duration.ofHours(1), false));
  }

  @Test
  void frozenSeedsAndReplicasDoNotDelayFirstLock() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    cluster.masters().stream()
        .flatMap(primary -> cluster.replicasOf(primary).stream())
        .toList()
        .forEach(replica -> replica.server().pause());
    RedisLockStore store =
        lockers.store(
            RedisLockStore.builder(lockers.client(cluster)).replicas(0, Duration.ZERO).build());

    assertThat(acquire(store, "job").toFuture()).succeedsWithin(PROMPTLY);
  }

  @Test
  void lockingResumesWhenAllNodesMovedAndOnlySeedReplies() {
    RedisCluster before = lockers.closing(RedisCluster.start());
    RedisCluster after = lockers.closing(RedisCluster.start());
    FaultProxy seed = lockers.closing(FaultProxy.before(before.nodes().get(0).server()));
    RedisLockStore store = RedisLockStore.create(lockers.client(RedisURI.create(seed.uri())));
    ReactiveLocker locker = lockers.over(store, Duration.ofSeconds(2));
    get(store.warmUp());

    before.nodes().forEach(node -> node.server().pause());
    seed.leadTo(after.nodes().get(0).server());

    LockOptions options = LockOptions.of(Duration.ofHours(1)).waitAtMost(PROMPTLY);
    assertThat(get(locker.acquire("job", options)).isValid()).isTrue();
    assertThat(after.ownerOf("job").server().commandAsLong("EXISTS", "job")).isOne();
  }

  @Test
  void listFindsLocksOnNewlyAddedPrimary() {
    RedisCluster cluster = lockers.closing(RedisCluster.start());
    RedisLockStore adminStore = lockers.store(RedisLockStore.create(lockers.client(cluster)));
    get(adminStore.list("job").collectList());
    RedisServer added = lockers.closing(clusterNode().start());
    String id = added.commandAsString("CLUSTER", "MYID");
    String slot = "" + cluster.slotOf("job");
    String owner = cluster.ownerOf("job").server().commandAsString("CLUSTER", "MYID");
    cluster
        .nodes()
        .forEach(node -> added.command("CLUSTER", "MEET", node.host(), "" + node.port()));
    await().atMost(LIMIT).until(() -> isUp(added));
    added.command("CLUSTER", "SETSLOT", slot, "IMPORTING", owner);
    added.command("CLUSTER", "SETSLOT", slot, "NODE", id);
    for (ServerNode node : cluster.nodes()) {
      await()
          .atMost(LIMIT)
          .until(
              () ->
                  node.server()
                      .commandAsString("CLUSTER", "NODES")
                      .lines()
                      .anyMatch(line -> line.startsWith(id) && line.endsWith(" " + slot)));
    }
    get(acquire(lockers.store(RedisLockStore.create(lockers.client(cluster))), "job"));

    assertThat(get(adminStore.list("job").map(LockInfo::key).collectList())).containsExactly("job");
  }

  @Test
  void configuredDatabaseIsIgnoredWithWarning() {
    RedisServer node = singleNode();
    RedisURI uri = RedisURI.create(node.uri() + "/3");
    try (CapturedLog log = new CapturedLog()) {
      RedisLockStore store =
          lockers.store(RedisLockStore.builder(lockers.client(uri), uri).build());

      assertThat(get(acquire(store, "job"))).isInstanceOf(Grant.Granted.class);

      assertThat(node.commandAsLong("EXISTS", "job")).isOne();
      assertThat(log.lines("WARN")).anyMatch(line -> line.contains("database 3"));
    }
  }

  @Test
  void listUsesTheKnownPrimariesIfTheRefreshFails() {
    RedisServer node = singleNode();
    RedisLockStore store =
        lockers.store(RedisLockStore.create(lockers.client(RedisURI.create(node.uri()))));
    get(acquire(store, "job"));

    node.command("ACL", "SETUSER", "default", "-cluster");

    assertThat(get(store.list("job").map(LockInfo::key).collectList())).containsExactly("job");
  }

  @Test
  void nodeFilterOfTheClientApplies() {
    RedisClusterClient client = lockers.client(RedisURI.create(singleNode().uri()));
    client.setOptions(ClusterClientOptions.builder().nodeFilter(node -> false).build());

    assertThat(
            RedisStoreTestBase.failure(
                acquire(lockers.store(RedisLockStore.create(client)), "job")))
        .hasMessageContaining("no node serves the key's slot");
  }

  private static RedisServer.Builder clusterNode() {
    return RedisServer.builder().config("cluster-enabled", "yes");
  }

  private RedisServer singleNode() {
    RedisServer node = lockers.closing(clusterNode().start());
    node.command(
        Stream.concat(
                Stream.of("CLUSTER", "ADDSLOTS"),
                IntStream.range(0, 16_384).mapToObj(String::valueOf))
            .toArray(String[]::new));
    await().atMost(LIMIT).until(() -> isUp(node));
    return node;
  }

  private static boolean isUp(RedisServer node) {
    return node.commandAsString("CLUSTER", "INFO").contains("cluster_state:ok");
  }
}
