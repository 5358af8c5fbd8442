// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.monolock.LockLostException;
import io.monolock.LockerClosedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;

/** By default, a loss interrupts a body, but not the thread of a handle. */
class InterruptOnLossTest extends BlockingInVirtualTime {

  /** The thread's interrupt status at each call of {@link #recordStatus}. */
  private final List<Boolean> interrupted = new ArrayList<>();

  private boolean recordStatus() {
    return interrupted.add(Thread.currentThread().isInterrupted());
  }

  private boolean loseAndRecordStatus(String key) {
    loseLock(key);
    return recordStatus();
  }

  private static void assertLoses(BlockingLocker view, Runnable body) {
    assertThatThrownBy(
            () ->
                view.withLock(
                    "a",
                    lock -> {
                      body.run();
                      return "unprotected";
                    }))
        .isInstanceOf(LockLostException.class);
  }

  @Test
  void bodyIsInterruptedUntilCallEnds() {
    assertLoses(blocking, () -> loseAndRecordStatus("a"));
    recordStatus();

    assertThat(interrupted).containsExactly(true, false);
  }

  @Test
  void bodyOfTryWithLockIsInterruptedUntilCallEnds() {
    assertThatThrownBy(() -> blocking.tryWithLock("a", lock -> loseAndRecordStatus("a")))
        .isInstanceOf(LockLostException.class);
    recordStatus();

    assertThat(interrupted).containsExactly(true, false);
  }

  @Test
  void blockedBodyWakesUpAndCallThrowsLoss() throws InterruptedException {
    CountDownLatch started = new CountDownLatch(1);
    FutureTask<Object> call =
        new FutureTask<>(
            () ->
                blocking.withLock(
                    "a",
                    lock -> {
                      started.countDown();
                      return new CompletableFuture<>().get();
                    }));
    new Thread(call).start();
    started.await();

    loseLock("a");

    assertThat(call)
        .failsWithin(TTL)
        .withThrowableThat()
        .havingCause()
        .isInstanceOf(LockLostException.class)
        .satisfies(
            loss ->
                assertThat(loss.getSuppressed())
                    .singleElement()
                    .isInstanceOf(InterruptedException.class));
  }

  @Test
  void bodyIsInterruptedWhenClosingLockerGivesUpItsLock() {
    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "a",
                    lock -> {
                      locker.close().subscribe();
                      time.advanceTimeBy(Duration.ofSeconds(4));
                      recordStatus();
                      time.advanceTimeBy(Duration.ofSeconds(2));
                      return recordStatus();
                    }))
        .isInstanceOf(LockerClosedException.class);
    recordStatus();

    assertThat(interrupted).containsExactly(false, true, false);
  }

  @Test
  void interruptEndsWithCallIfAnotherThreadClosedLock() {
    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "a",
                    lock -> {
                      loseLock("a");
                      CompletableFuture.runAsync(lock::close).exceptionally(loss -> null).join();
                      return recordStatus();
                    }))
        .isInstanceOf(LockLostException.class);
    recordStatus();

    assertThat(interrupted).containsExactly(true, false);
  }

  @Test
  void interruptForInnerLockDoesNotReachOuterBody() {
    blocking.withLock(
        "outer",
        lock -> {
          assertLoses(blocking, () -> loseAndRecordStatus("a"));
          return recordStatus();
        });

    assertThat(interrupted).containsExactly(true, false);
  }

  @Test
  void interruptForReenteredLockLastsUntilOuterCallEnds() {
    assertLoses(
        reentrant,
        () -> {
          assertLoses(reentrant, () -> loseAndRecordStatus("a"));
          recordStatus();
        });
    recordStatus();

    assertThat(interrupted).containsExactly(true, true, false);
  }

  @Test
  void threadOfHandleIsNotInterrupted() {
    BlockingLock acquired = blocking.acquire("a");
    BlockingLock tried = blocking.tryAcquire("b").orElseThrow();

    loseAndRecordStatus("a");
    loseAndRecordStatus("b");

    assertThat(interrupted).containsExactly(false, false);
    assertThatThrownBy(acquired::close).isInstanceOf(LockLostException.class);
    assertThatThrownBy(tried::close).isInstanceOf(LockLostException.class);
  }

  @Test
  void threadOfStandardLockIsNotInterrupted() {
    Lock lock = blocking.asLock("a");
    lock.lock();
    try {
      loseAndRecordStatus("a");
    } finally {
      assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    }

    assertThat(interrupted).containsExactly(false);
  }

  @Test
  void interruptCanBeDisabled() {
    assertLoses(blocking.interruptOnLoss(false), () -> loseAndRecordStatus("a"));

    assertThat(interrupted).containsExactly(false);
  }

  @Test
  void lossWhileSuspendedInterruptsOnResume() {
    assertLoses(
        blocking,
        () -> {
          BlockingLock.allowInterrupts(false);
          loseAndRecordStatus("a");
          BlockingLock.allowInterrupts(true);
          recordStatus();
        });

    assertThat(interrupted).containsExactly(false, true);
  }

  @Test
  void suspendingClearsInterruptOfEnclosingBody() {
    assertLoses(
        blocking,
        () ->
            blocking.withLock(
                "inner",
                lock -> {
                  loseAndRecordStatus("a");
                  BlockingLock.allowInterrupts(false);
                  return recordStatus();
                }));

    assertThat(interrupted).containsExactly(true, false);
  }

  @Test
  void suspendingKeepsInterruptOfApplication() {
    blocking.withLock(
        "a",
        lock -> {
          Thread.currentThread().interrupt();
          BlockingLock.allowInterrupts(false);
          return null;
        });

    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void suspensionEndsWithBody() {
    blocking.withLock(
        "a",
        lock -> {
          BlockingLock.allowInterrupts(false);
          return null;
        });

    assertLoses(blocking, () -> loseAndRecordStatus("a"));

    assertThat(interrupted).containsExactly(true);
  }

  @Test
  void resumingDoesNotEnableDisabledInterrupts() {
    assertLoses(
        blocking.interruptOnLoss(false),
        () -> {
          BlockingLock.allowInterrupts(true);
          loseAndRecordStatus("a");
        });

    assertThat(interrupted).containsExactly(false);
  }
}
