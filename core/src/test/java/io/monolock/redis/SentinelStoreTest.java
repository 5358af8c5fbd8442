// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import io.monolock.store.LockStore;
import io.monolock.store.QuorumMemberContract;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisSentinels;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs the store contracts on a primary discovered through Sentinel. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class SentinelStoreTest extends RedisStoreTestBase
    implements RedisStoreContracts, QuorumMemberContract {

  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisSentinels sentinels) {
    store = storeOn(RedisURI.create(sentinels.uri()));
  }

  @Override
  public LockStore store() {
    return store;
  }
}
