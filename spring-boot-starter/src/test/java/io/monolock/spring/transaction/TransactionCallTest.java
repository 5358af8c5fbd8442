// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TransactionCallTest {

  private static final Duration WAIT_FOR_STORE = Duration.ofMinutes(1);

  private final ReactiveLocker locker = ReactiveLocker.builder(InMemoryLockStore.create()).build();

  @AfterEach
  void closeLocker() {
    locker.close().block();
  }

  @Test
  void singleAttemptKeepsWaitForStore() {
    assertThat(optionsAfterWaitOf(Duration.ZERO).waitForStore()).isEqualTo(WAIT_FOR_STORE);
  }

  @Test
  void exhaustedWaitDisablesWaitForStore() {
    LockOptions remaining = optionsAfterWaitOf(Duration.ofMillis(1));

    assertThat(remaining.waitAtMost()).isZero();
    assertThat(remaining.waitForStore()).isZero();
  }

  private LockOptions optionsAfterWaitOf(Duration waitAtMost) {
    LockOptions options = locker.defaults().waitAtMost(waitAtMost).waitForStore(WAIT_FOR_STORE);
    TransactionCall call =
        new TransactionCall(
            LockRequest.direct(locker, List.of("order"), options),
            Participation.DIRECT_CALL,
            CallerTransactions.NONE,
            other -> false,
            new TransactionWarnings());
    await().until(() -> call.remainingWait().isZero());
    return call.withRemainingWait(options);
  }
}
