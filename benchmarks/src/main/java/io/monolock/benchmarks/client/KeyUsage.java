// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.LockType;
import java.util.function.LongSupplier;

/** Tracks the holders of one key, to measure its utilization and check mutual exclusion. */
final class KeyUsage {

  private final int capacity;
  private final LongSupplier clock;
  private int readers;
  private int otherHolders;
  private long violations;
  private long windowStart;
  private long updatedAt;
  private long usedNanos;

  KeyUsage(int capacity, LongSupplier clock) {
    this.capacity = capacity;
    this.clock = clock;
  }

  synchronized void enter(LockType type) {
    add(type, 1);
    if (otherHolders > (readers > 0 ? 0 : capacity)) {
      violations++;
    }
  }

  synchronized void leave(LockType type) {
    add(type, -1);
  }

  synchronized void beginWindow() {
    advance();
    windowStart = updatedAt;
    usedNanos = 0;
  }

  /** Returns the average share of the capacity that was held since the window began, 0 to 1. */
  synchronized double utilization() {
    advance();
    return (double) usedNanos / capacity / (updatedAt - windowStart);
  }

  synchronized long violations() {
    return violations;
  }

  private void add(LockType type, int holders) {
    advance();
    if (type == LockType.READ) {
      readers += holders;
    } else {
      otherHolders += holders;
    }
  }

  private void advance() {
    long now = clock.getAsLong();
    usedNanos += (now - updatedAt) * Math.min(capacity, readers + otherHolders);
    updatedAt = now;
  }
}
