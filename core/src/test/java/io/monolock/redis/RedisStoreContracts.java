// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import io.monolock.store.AllStoreContracts;

/** The contracts of a Redis store without a key prefix. */
interface RedisStoreContracts extends AllStoreContracts {

  @Override
  default boolean listsMetadata() {
    return false;
  }
}
