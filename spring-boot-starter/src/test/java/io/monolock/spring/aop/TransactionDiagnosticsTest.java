// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockNotAcquiredException;
import io.monolock.blocking.BlockingLock;
import io.monolock.blocking.BlockingLocker;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import reactor.core.publisher.Mono;

/** Warnings about unprotected work, and what a timeout says about its caller. */
@ExtendWith(OutputCaptureExtension.class)
class TransactionDiagnosticsTest extends JdbcShop {

  @ParameterizedTest
  @ValueSource(strings = {"withLock", "asLock", "acquire", "reactive"})
  void releaseInsideAWritableTransactionIsReportedOnce(String form, CapturedOutput output) {
    for (String key : List.of("order:1", "order:2")) {
      shop.inTransaction(
          () -> {
            switch (form) {
              case "withLock" -> blocking.withLock(key, lock -> 1);
              case "acquire" -> BlockingLocker.of(locker).acquire(key).close();
              case "reactive" -> locker.withLock(key, Mono.empty()).block();
              default -> lockAndUnlock(blocking.asLock(key));
            }
            assertThat(isHeld(key)).isFalse();
          });
    }

    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("[order:1]", "inTransaction", "@Locked");
  }

  private static void lockAndUnlock(java.util.concurrent.locks.Lock lock) {
    assertThat(lock.tryLock()).isTrue();
    lock.unlock();
  }

  @Test
  void safeAndDeliberateUsesAreNotReported(CapturedOutput output) {
    blocking.withLock(
        "a",
        lock -> {
          shop.inTransaction(NOTHING);
          return 1;
        });
    shop.inReadOnlyTransaction(() -> blocking.withLock("a", lock -> 1));
    shop.inTransaction(
        () -> {
          blocking.withLock("a", locker.defaults().permits(2), lock -> 1);
          shop.optedOut();
          shop.separate();
          shop.future().join();
          shop.mono().block();
          BlockingLock handle = blocking.acquire("a");
          TransactionSynchronizationManager.registerSynchronization(
              new TransactionSynchronization() {
                @Override
                public void afterCompletion(int status) {
                  handle.close();
                }
              });
        });

    assertThat(warnings(output)).isEmpty();
  }

  @Test
  void givingUpAReadLockIsReportedOnce(CapturedOutput output) {
    for (int i = 0; i < 2; i++) {
      shop.inTransaction(
          () -> {
            shop.read();
            shop.explicit();
          });
    }

    assertThat(warnings(output))
        .singleElement()
        .asString()
        .contains("explicit()", "[a]", "stale", "write lock first");
  }

  @Test
  void timeoutNamesWhatTheTransactionAndEnclosingCallsHold() {
    BlockingLock other = blocking.acquire("busy");
    Runnable call = () -> shop.impatient("busy");

    assertThatThrownBy(call::run).hasMessageNotContainingAny("transaction", "enclosing");
    assertThatThrownBy(() -> shop.lock("a", call))
        .hasMessageContainingAll("enclosing call holds [a]", "same order");
    assertThatThrownBy(() -> shop.inTransaction(call)).hasMessageContainingAll("row", "order = 0");
    assertThatThrownBy(
            () ->
                shop.inTransaction(
                    () -> shop.lock("a", () -> shop.inNewTransaction(() -> shop.lock("b", call)))))
        .isInstanceOf(LockNotAcquiredException.class)
        .message()
        .containsOnlyOnce("transaction holds")
        .contains("[a, b]", "list all keys in the first call");
    other.close();
  }

  @Test
  void callThatCannotJoinLearnsThatItWaitsForItsOwnTransaction() {
    shop.inTransaction(
        () -> {
          shop.explicit();
          for (Runnable call :
              List.<Runnable>of(
                  () -> blocking.acquire("a", locker.defaults().waitAtMost(Duration.ZERO)),
                  () -> shop.mono().block(),
                  () -> shop.future().join())) {
            assertThatThrownBy(call::run)
                .hasMessageContainingAll("transaction holds [a]", "its own caller");
          }
        });
  }
}
