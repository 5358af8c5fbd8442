// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis;

import static io.monolock.redis.LockType.token;
import static io.monolock.redis.LockType.turn;
import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.redis.waiting.QueueGate;
import io.monolock.store.LockKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class QueueGateTest {

  private static final int LIMIT = QueueGate.MAX_AHEAD;

  private final AtomicLong now = new AtomicLong();
  private final QueueGate gate = QueueGate.forWriters(now::get);
  private final List<Integer> woken = new ArrayList<>();

  private static LockKeys keys(int waiter) {
    return LockKeys.of(List.of("common", "own:" + waiter));
  }

  private boolean admit(int waiter) {
    return gate.admit(keys(waiter), token(waiter), turn(waiter), 1, () -> woken.add(waiter))
        == QueueGate.Admission.SEND;
  }

  @BeforeEach
  void admitOldestWaiters() {
    for (int i = 0; i < 100; i++) {
      assertThat(admit(i)).isEqualTo(i < LIMIT);
    }
  }

  @Test
  void eachDepartureWakesOneWaiter() {
    gate.granted(keys(0), token(0));
    gate.leave(keys(7), token(7));

    assertThat(woken).containsExactly(LIMIT, LIMIT + 1).allMatch(this::admit);
    assertThat(admit(LIMIT + 2)).isFalse();
  }

  @Test
  void admittedWaiterStaysAdmittedWhenAnOlderOneArrives() {
    assertThat(admit(-1)).isTrue();
    assertThat(admit(LIMIT - 1)).isTrue();
  }

  @Test
  void inactiveWaitersExpire() {
    now.addAndGet(TimeUnit.SECONDS.toNanos(4));

    assertThat(admit(99)).isTrue();
  }

  @Test
  void waiterWhoseTokenWasGrantedMayReenter() {
    gate.granted(LockKeys.of("common"), token(99));

    assertThat(admit(99)).isTrue();
  }
}
