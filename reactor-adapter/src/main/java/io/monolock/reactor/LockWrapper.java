// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;

/**
 * A handle that decorates another lock, for example to count releases. When it is added to a
 * context with {@link CurrentLock#with}, the body sees the wrapper and nested scopes use the
 * underlying lock.
 */
public interface LockWrapper extends Lock {

  /**
   * Returns the underlying lock, which has the same keys.
   *
   * @return the lock, which may itself be a wrapper
   */
  Lock unwrap();
}
