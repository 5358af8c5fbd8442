// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.waiting;

import static io.monolock.redis.waiting.QueueGate.Admission.LEAVE_AND_REFUSE;
import static io.monolock.redis.waiting.QueueGate.Admission.REFUSE;
import static io.monolock.redis.waiting.QueueGate.Admission.SEND;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.LockKeys;
import io.monolock.store.Turn;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The gate for permits, after two waiters have been refused. */
class PermitGateTest {

  private static final LockKeys KEYS = LockKeys.of(List.of("a", "b"));

  private final AtomicLong now = new AtomicLong();
  private final QueueGate gate = QueueGate.forPermits(now::get);
  private final List<Integer> woken = new ArrayList<>();

  private QueueGate.Admission attempt(int waiter, int permits) {
    Turn turn = new Turn(Duration.ofSeconds(100 - waiter), true);
    return gate.admit(KEYS, "token" + waiter, turn, permits, () -> woken.add(waiter));
  }

  @BeforeEach
  void refuseTheFirstTwoOfThree() {
    for (int waiter = 0; waiter < 3; waiter++) {
      assertThat(attempt(waiter, 8)).isEqualTo(SEND);
    }
    gate.refused(KEYS, "token0", "a");
    gate.refused(KEYS, "token1", "a");
  }

  @Test
  void laterWaitersStayLocalAndGiveUpTheirEntries() {
    assertThat(attempt(1, 8)).isEqualTo(SEND);
    assertThat(attempt(2, 8)).isEqualTo(LEAVE_AND_REFUSE);
    assertThat(attempt(2, 8)).isEqualTo(REFUSE);
    assertThat(attempt(3, 4)).isEqualTo(REFUSE);
  }

  @Test
  void waiterWithAHigherLimitOrSomeOfItsKeysIsAdmitted() {
    gate.exempt(KEYS, "token2");

    assertThat(attempt(2, 8)).isEqualTo(SEND);
    assertThat(attempt(2, 8)).isEqualTo(SEND);
    assertThat(attempt(3, 9)).isEqualTo(SEND);
  }

  @Test
  void waiterIsWokenWhenAnEarlierOneIsRefusedAtAnotherKey() {
    assertThat(attempt(3, 8)).isEqualTo(REFUSE);

    gate.refused(KEYS, "token1", "b");

    assertThat(woken).containsExactly(3);
    assertThat(attempt(3, 8)).isEqualTo(SEND);
  }

  private void grantToOthers(String key, int grants) {
    IntStream.range(0, grants).forEach(i -> gate.granted(LockKeys.of(key), "other" + i));
  }

  /** Lets Redis refuse every admitted waiter of 100, and returns how many there are. */
  private long countAdmitted() {
    int admitted = 0;
    for (int waiter = 0; waiter < 100; waiter++) {
      if (attempt(waiter, 8) == SEND) {
        gate.refused(KEYS, "token" + waiter, "a");
        admitted++;
      }
    }
    return admitted;
  }

  @ParameterizedTest
  @CsvSource({"a, 1, 2", "a, 10, 10", "a, 100, 32", "c, 10, 2"})
  void windowOfKeyFollowsItsRecentGrants(String key, int grants, int window) {
    grantToOthers(key, grants);

    assertThat(countAdmitted()).isEqualTo(window);
  }

  @Test
  void windowFallsBackToTwoWhenGrantsStop() {
    grantToOthers("a", 10);
    assertThat(countAdmitted()).isEqualTo(10);

    now.addAndGet(Duration.ofMillis(100).toNanos());

    assertThat(countAdmitted()).isEqualTo(2);
  }
}
