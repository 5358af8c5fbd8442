// SPDX-License-Identifier: Apache-2.0
package io.monolock.quorum;

import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import io.monolock.store.LockStoreContract;
import io.monolock.store.SharingContract;
import java.time.Duration;
import java.util.List;

/** Runs the store contracts on a quorum of three in-memory stores. */
class QuorumInMemoryContractTest implements LockStoreContract, SharingContract {

  private final QuorumLockStore store =
      QuorumLockStore.builder(
              List.of(
                  InMemoryLockStore.create(),
                  InMemoryLockStore.create(),
                  InMemoryLockStore.create()),
              Duration.ofDays(365))
          .memberTimeout(QuorumServers.MEMBER_TIMEOUT)
          .build();

  QuorumInMemoryContractTest() {
    store.declareNew().block();
  }

  @Override
  public LockStore store() {
    return store;
  }
}
