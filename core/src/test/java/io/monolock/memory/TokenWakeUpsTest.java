// SPDX-License-Identifier: Apache-2.0
package io.monolock.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.store.AcquireRequest;
import io.monolock.store.Grant;
import io.monolock.store.InVirtualTime;
import io.monolock.store.LockKeys;
import io.monolock.store.ReleaseRequest;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A release costs nothing for the waiters that have yet to act on the previous one. */
class TokenWakeUpsTest extends InVirtualTime {

  private static final LockKeys A = LockKeys.of("a");
  private static final String HOLDER = "h".repeat(22);
  private static final String WAITER = "w".repeat(22);

  private Grant attempt(String token) {
    return run(memory.acquire(new AcquireRequest(A, token, "", Duration.ofMinutes(1), false)))
        .value();
  }

  private void releaseAndLockAgain() {
    assertThat(run(memory.release(new ReleaseRequest(A, HOLDER, Duration.ZERO))).value()).isTrue();
    assertThat(attempt(HOLDER)).isInstanceOf(Grant.Granted.class);
  }

  @Test
  void waiterWithATokenIsWokenOncePerAttempt() {
    assertThat(attempt(HOLDER)).isInstanceOf(Grant.Granted.class);
    SignalProbe<LockKeys> wakeUps = run(memory.wakeUps(A, WAITER));
    wakeUps.values.clear();

    releaseAndLockAgain();
    releaseAndLockAgain();
    assertThat(wakeUps.values).hasSize(1);

    assertThat(attempt(WAITER)).isInstanceOf(Grant.Busy.class);
    releaseAndLockAgain();
    assertThat(wakeUps.values).hasSize(2);
  }
}
