// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.lettuce.core.RedisURI;
import io.monolock.store.LockStore;
import io.monolock.test.ReplicaPair;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

/** Runs the store contracts with grants that wait for a replica. */
@Tag("thorough")
class ReplicatedStoreTest extends RedisStoreTestBase implements RedisStoreContracts {

  private static ReplicaPair pair;

  private RedisLockStore store;

  @BeforeAll
  static void startPair() {
    pair = ReplicaPair.start();
  }

  @AfterAll
  static void closePair() {
    pair.close();
  }

  @BeforeEach
  void createStore() {
    pair.primary().command("FLUSHALL");
    store =
        closedAfterTest(
            RedisLockStore.builder(
                    client,
                    Stream.of(pair.primary(), pair.replica())
                        .map(server -> RedisURI.create(server.uri()))
                        .toList())
                .replicas(1, Duration.ofSeconds(10))
                .build());
  }

  @Override
  public LockStore store() {
    return store;
  }
}
