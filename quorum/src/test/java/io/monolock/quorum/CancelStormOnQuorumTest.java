// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.monolock.redis.MultiNodeCancelStorm;
import io.monolock.redis.RedisLockStore;
import io.monolock.store.LockStore;
import io.monolock.test.RedisMasters;
import io.monolock.test.ServerNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** Runs the cancellation stress test on a quorum of independent servers. */
@Tag("thorough")
class CancelStormOnQuorumTest extends MultiNodeCancelStorm {

  private final RedisMasters servers;

  CancelStormOnQuorumTest(RedisMasters servers) {
    this.servers = servers;
  }

  @Override
  protected List<ServerNode> servers() {
    return servers.nodes();
  }

  @Override
  protected RedisURI server() {
    return RedisURI.create(servers.uris().get(0));
  }

  @Override
  protected LockStore store(RedisClient client) {
    QuorumLockStore store =
        QuorumLockStore.create(
            servers.uris().stream()
                .map(uri -> RedisLockStore.create(client, RedisURI.create(uri)))
                .toList(),
            Duration.ofMinutes(10));
    store.declareNew().block();
    return store;
  }

  @Override
  protected boolean hasPermits() {
    return false;
  }
}
