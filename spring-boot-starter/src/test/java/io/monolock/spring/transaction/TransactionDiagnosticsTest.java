// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockNotAcquiredException;
import io.monolock.blocking.BlockingLock;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The details in the message of a lock timeout. */
class TransactionDiagnosticsTest extends JdbcTransactionFixture {

  @Test
  void timeoutNamesKeysHeldByTransactionAndEnclosingCalls() {
    BlockingLock other = blocking.acquire("busy");
    Runnable call = () -> service.lockWithoutWaiting("busy");

    assertThatThrownBy(call::run).hasMessageNotContainingAny("transaction", "enclosing");
    assertThatThrownBy(() -> service.lock("a", call))
        .hasMessageContainingAll("enclosing call holds [a]", "same order");
    assertThatThrownBy(() -> service.inTransaction(call))
        .hasMessageContainingAll("row", "order = 0");
    assertThatThrownBy(
            () ->
                service.inTransaction(
                    () ->
                        service.lock(
                            "a", () -> service.inNewTransaction(() -> service.lock("b", call)))))
        .isInstanceOf(LockNotAcquiredException.class)
        .message()
        .containsOnlyOnce("transaction holds")
        .contains("[a, b]", "list all keys in the first call");
    other.close();
  }

  @Test
  void timeoutExplainsThatCallWaitsForItsOwnTransaction() {
    service.inTransaction(
        () -> {
          service.explicit();
          for (Runnable call :
              List.<Runnable>of(
                  () -> blocking.acquire("a", locker.defaults().waitAtMost(Duration.ZERO)),
                  () -> service.mono().block(),
                  () -> service.future().join())) {
            assertThatThrownBy(call::run)
                .hasMessageContainingAll("transaction holds [a]", "its own caller");
          }
        });
  }
}
