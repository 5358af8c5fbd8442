// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.Lockers.LIMIT;
import static io.monolock.redis.Lockers.get;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.RedisClusterClient;
import io.monolock.store.LockKeys;
import io.monolock.store.StoreFailure;
import io.monolock.test.RedisCluster;
import io.monolock.test.ServerNode;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import reactor.test.StepVerifier;

@Tag("thorough")
class ClusterWithDeadNodesTest {

  @RegisterExtension final Lockers lockers = new Lockers();

  private final RedisCluster cluster = lockers.closing(RedisCluster.start());
  private final RedisLockStore store =
      RedisLockStore.create(
          lockers.closing(
              RedisClusterClient.create(cluster.uris().stream().map(RedisURI::create).toList())));

  /** The last primary has no majority to promote a replica. */
  private ServerNode killTwoPrimariesIncluding(ServerNode node) {
    lockers.store(store);
    get(store.warmUp());
    List<ServerNode> others =
        cluster.masters().stream().filter(each -> !each.equals(node)).toList();
    node.server().kill();
    others.get(0).server().kill();
    return others.get(1);
  }

  @Test
  void warningOfReachablePrimaryPrecedesTheFailure() {
    killTwoPrimariesIncluding(cluster.ownerOf("a"))
        .server()
        .configure("maxmemory-policy", "allkeys-lru");

    await()
        .untilAsserted(
            () ->
                StepVerifier.create(store.warnings())
                    .expectNextMatches(warning -> warning.contains("allkeys-lru"))
                    .expectError(StoreFailure.class)
                    .verify(LIMIT));
  }

  @Test
  void storeNamesTheFailingPrimaryOfAKey() {
    ServerNode owner = cluster.ownerOf("a");
    killTwoPrimariesIncluding(owner);

    StepVerifier.create(store.inspect("a")).expectError(StoreFailure.class).verify(LIMIT);

    assertThat(store.nodeOf(LockKeys.of("a"))).isEqualTo(owner.host() + ":" + owner.port());
  }
}
