// SPDX-License-Identifier: Apache-2.0
package io.monolock;

/** The type of a lock, by the number of concurrent holders it allows. */
public enum LockMode {
  /** One holder at a time: a mutex or write lock. */
  EXCLUSIVE,
  /** Any number of holders: a read lock. See {@link LockOptions#shared(boolean)}. */
  SHARED,
  /** A limited number of holders: a semaphore. See {@link LockOptions#permits(int)}. */
  PERMIT;

  /**
   * Returns the mode that the options select.
   *
   * @param options the options
   * @return the lock mode
   */
  public static LockMode of(LockOptions options) {
    if (options.shared()) {
      return SHARED;
    }
    return options.permits() == 1 ? EXCLUSIVE : PERMIT;
  }
}
