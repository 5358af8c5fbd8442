// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.contender;

/** The lock types that both Monolock and Redisson offer. */
public enum LockType {
  EXCLUSIVE(1),
  FENCED(1),
  FAIR(1),
  PERMIT(8),
  /** With {@code approximatePermitOrder}. Redisson's semaphore has no order in any case. */
  APPROXIMATE_PERMIT(8),
  JOB_PERMIT(32),
  READ(1),
  WRITE(1);

  private final int permits;

  LockType(int permits) {
    this.permits = permits;
  }

  /** Returns the number of permits of a semaphore, or 1 for the other types. */
  public int permits() {
    return permits;
  }

  public boolean isPermit() {
    return permits > 1;
  }
}
