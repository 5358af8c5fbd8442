// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

/** The lock types that both Monolock and Redisson offer. */
public enum LockType {
  EXCLUSIVE,
  FAIR,
  /** One of the {@link #PERMITS} permits of a semaphore. */
  PERMIT,
  READ,
  WRITE;

  /** The number of permits of every semaphore. */
  public static final int PERMITS = 8;
}
