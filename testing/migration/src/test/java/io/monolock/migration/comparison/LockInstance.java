// SPDX-License-Identifier: Apache-2.0
package io.monolock.migration.comparison;

import java.time.Duration;
import java.util.concurrent.locks.Lock;

/** An application instance that uses thread-owned locks. It hides how each library names a call. */
interface LockInstance {

  Lock obtain();

  void lockWithFixedLease(Duration lease);

  default boolean isHeldByCurrentThread() {
    throw new UnsupportedOperationException("Only Redisson has this method");
  }

  void shutDown();
}
