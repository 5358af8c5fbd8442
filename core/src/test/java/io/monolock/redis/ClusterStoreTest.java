// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.store.LockStore;
import io.monolock.test.RedisCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

/** Runs the store contracts on a cluster. */
@Tag("thorough")
class ClusterStoreTest extends ClusterTestBase implements RedisStoreContracts {

  private RedisLockStore store;

  ClusterStoreTest(RedisCluster cluster) {
    super(cluster);
  }

  @BeforeEach
  void createStore() {
    store = RedisLockStore.create(client);
  }

  @AfterEach
  void closeStore() {
    store.close().block(LIMIT);
  }

  @Override
  public LockStore store() {
    return store;
  }
}
