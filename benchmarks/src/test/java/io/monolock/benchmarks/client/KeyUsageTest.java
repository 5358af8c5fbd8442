// SPDX-License-Identifier: Apache-2.0
package io.monolock.benchmarks.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.benchmarks.contender.LockType;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyUsageTest {

  private long now = 1_000;

  @ParameterizedTest
  @CsvSource({
    "1, READ, READ, 0",
    "1, READ, WRITE, 1",
    "1, WRITE, READ, 1",
    "1, FAIR, FAIR, 1",
    "2, PERMIT, PERMIT, 0"
  })
  void conflictingHoldersAreViolations(
      int capacity, LockType first, LockType second, int violations) {
    KeyUsage usage = new KeyUsage(capacity, () -> now);
    usage.enter(first);
    usage.enter(second);
    assertThat(usage.violations()).isEqualTo(violations);
  }

  @ParameterizedTest
  @CsvSource({"1, READ, 0.5", "8, PERMIT, 0.125"})
  void utilizationIsTheHeldShareOfTheCapacityWithinTheWindow(
      int capacity, LockType type, double expected) {
    KeyUsage usage = new KeyUsage(capacity, () -> now);
    usage.enter(type);
    now += 70;
    usage.beginWindow();
    usage.enter(type);
    now += 10;
    usage.leave(type);
    usage.leave(type);
    now += 10;
    assertThat(usage.utilization()).isEqualTo(expected);
  }
}
