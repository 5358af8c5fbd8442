// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.store.LockStore;
import io.monolock.test.RedisExtension;
import io.monolock.test.RedisServer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs the store contracts as the documented ACL user that may use all features. */
@ExtendWith(RedisExtension.class)
@Tag("thorough")
class LeastPrivilegeStoreTest extends RedisStoreTestBase implements RedisStoreContracts {

  private RedisLockStore store;

  @BeforeEach
  void createStore(RedisServer server) {
    DocumentedUser user = DocumentedUser.named("app");
    user.createOn(server);
    store = storeOn(user.at(server.uri()));
  }

  @Override
  public LockStore store() {
    return store;
  }
}
