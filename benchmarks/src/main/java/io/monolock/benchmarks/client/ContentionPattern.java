// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import io.monolock.benchmarks.contender.LockType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/** The rows of the contention benchmarks: which locks are requested, and by how many callers. */
public enum ContentionPattern {
  FREE_1X1("free key", LockType.EXCLUSIVE, 1, 1),
  FREE_1X16("free keys", LockType.EXCLUSIVE, 1, 16) {
    @Override
    int keyCount() {
      return callersPerInstance();
    }

    @Override
    List<Integer> nextKeys(int caller) {
      return List.of(caller % keyCount());
    }
  },
  EXCLUSIVE_4X16("exclusive", LockType.EXCLUSIVE, 4, 16),
  EXCLUSIVE_16X1("exclusive", LockType.EXCLUSIVE, 16, 1),
  FENCED_4X16("fenced", LockType.FENCED, 4, 16),
  FENCED_16X1("fenced", LockType.FENCED, 16, 1),
  FAIR_4X16("fair", LockType.FAIR, 4, 16),
  FAIR_16X1("fair", LockType.FAIR, 16, 1),
  PERMITS_4X16("8 permits", LockType.PERMIT, 4, 16),
  APPROXIMATE_PERMITS_4X16("8 approx. FIFO", LockType.APPROXIMATE_PERMIT, 4, 16),
  PERMITS_16X1("8 permits", LockType.PERMIT, 16, 1),
  READERS_4X16("readers only", LockType.READ, 4, 16),
  MOSTLY_READERS_4X16("95% readers", LockType.READ, 4, 16) {
    @Override
    LockType nextType() {
      return ThreadLocalRandom.current().nextInt(100) < 95 ? LockType.READ : LockType.WRITE;
    }
  },
  TWO_KEYS_4X16("2 of 20 keys", LockType.EXCLUSIVE, 4, 16) {
    @Override
    int keyCount() {
      return 20;
    }

    @Override
    List<Integer> nextKeys(int caller) {
      return ThreadLocalRandom.current()
          .ints(0, keyCount())
          .distinct()
          .limit(2)
          .sorted()
          .boxed()
          .toList();
    }
  };

  private final String label;
  private final LockType type;
  private final int instances;
  private final int callersPerInstance;

  ContentionPattern(String label, LockType type, int instances, int callersPerInstance) {
    this.label = label;
    this.type = type;
    this.instances = instances;
    this.callersPerInstance = callersPerInstance;
  }

  /** Returns the name of the row in tables and charts. */
  public String title() {
    return label + ", " + instances + " x " + callersPerInstance;
  }

  /** Returns how long each caller holds its lock. */
  public Duration holdTime() {
    return Duration.ofMillis(type.isPermit() ? 10 : 2);
  }

  int instances() {
    return instances;
  }

  int callersPerInstance() {
    return callersPerInstance;
  }

  /** Returns the number of holders at which a key counts as fully in use. */
  int capacity() {
    return type.permits();
  }

  int keyCount() {
    return 1;
  }

  LockType nextType() {
    return type;
  }

  /** Returns the indexes of the keys of a caller's next acquisition, in ascending order. */
  List<Integer> nextKeys(int caller) {
    return List.of(0);
  }
}
