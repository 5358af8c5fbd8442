// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.test.RedisCluster;
import io.monolock.test.RedisServer;
import io.monolock.test.RedisSetup;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** Runs the main test classes on the oldest supported Redis version. */
@Tag("thorough")
@RedisSetup(version = "6.2")
class OldestSupportedRedisTest {

  @Nested
  class Contract extends RedisLockStoreTest {}

  @Nested
  class SharedLocks extends SharedLockLayoutTest {}

  @Nested
  class StoreEquivalence extends StoreEquivalenceTest {
    StoreEquivalence(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class Cancellation extends CancelStormTest {
    Cancellation(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class LeastPrivilege extends LeastPrivilegeTest {
    LeastPrivilege(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class ContractOnCluster extends ClusterStoreTest {
    ContractOnCluster(RedisCluster cluster) {
      super(cluster);
    }
  }

  @Nested
  class LocksOnCluster extends ClusterTest {
    LocksOnCluster(RedisCluster cluster) {
      super(cluster);
    }
  }

  @Nested
  class LongQueue extends LongQueueTest {
    LongQueue(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class LostKeys extends LostKeysTest {
    LostKeys(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class ForeignData extends ForeignDataTest {
    ForeignData(RedisServer server) {
      super(server);
    }
  }

  @Nested
  class Batching extends BatchingTest {
    Batching(RedisServer server) {
      super(server);
    }
  }
}
