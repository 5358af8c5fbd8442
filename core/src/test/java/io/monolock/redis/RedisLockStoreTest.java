// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.store.LockStore;
import io.monolock.store.QuorumMemberContract;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs the store contracts on a standalone Redis server. */
@ExtendWith(RedisExtension.class)
class RedisLockStoreTest extends RedisStoreTestBase
    implements RedisStoreContracts, QuorumMemberContract {

  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisServer server) {
    store = storeOn(server);
  }

  @Override
  public LockStore store() {
    return store;
  }
}
