// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.test.StepVerifier;
import reactor.test.publisher.TestPublisher;

class BlockingLockerTest extends BlockingInVirtualTime {

  private static final LockOptions NO_WAIT = LockOptions.of(TTL).waitAtMost(Duration.ZERO);

  @Test
  void bodyRunsOnCallingThreadUnderRefreshedLock() {
    Thread thread =
        blocking.withLock(
            "a",
            lock -> {
              time.advanceTimeBy(TTL.multipliedBy(10));
              assertThat(isHeld("a")).isTrue();
              assertThat(lock.remaining()).isPositive();
              assertThat(BlockingLock.current()).containsSame(lock);
              return Thread.currentThread();
            });

    assertThat(thread).isSameAs(Thread.currentThread());
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void failuresPropagateUnchangedAndReleaseLock() {
    for (Throwable failure : List.of(new IOException(), new StackOverflowError())) {
      assertThatThrownBy(
              () ->
                  blocking.withLock(
                      "a",
                      lock -> {
                        throw failure;
                      }))
          .isSameAs(failure)
          .hasNoSuppressedExceptions();
      assertThat(isHeld("a")).isFalse();
    }
  }

  @Test
  void busyLockYieldsEmptyResultOrException() {
    BlockingLock holder = blocking.acquire("a");

    assertThat(blocking.tryAcquire("a")).isEmpty();
    assertThat(blocking.tryWithLock("a", lock -> "ran")).isEmpty();
    assertThatThrownBy(() -> blocking.acquire("a", NO_WAIT))
        .isInstanceOf(LockNotAcquiredException.class);

    holder.close();
    assertThat(blocking.tryWithLock("a", lock -> "ran")).contains("ran");
  }

  @Test
  void lossInvalidatesHandleAndReplacesResult() {
    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "a",
                    lock -> {
                      loseLock("a");
                      assertThat(lock.isValid()).isFalse();
                      assertThat(Thread.currentThread().isInterrupted()).isTrue();
                      assertThatThrownBy(lock::close).isInstanceOf(LockLostException.class);
                      return "unprotected";
                    }))
        .isInstanceOfSatisfying(
            LockLostException.class,
            e -> assertThat(e.reason()).isEqualTo(LockLostException.Reason.TAKEN));
  }

  @Test
  void failureOfUninterruptedBodyIsThrownWithLossSuppressed() {
    IOException failure = new IOException();

    assertThatThrownBy(
            () ->
                blocking
                    .interruptOnLoss(false)
                    .withLock(
                        "a",
                        lock -> {
                          loseLock("a");
                          throw failure;
                        }))
        .isSameAs(failure);
    assertThat(failure.getSuppressed()).singleElement().isInstanceOf(LockLostException.class);
  }

  @Test
  void lossPropagatesThroughTryWithResources() {
    assertThatThrownBy(
            () -> {
              try (BlockingLock lock = blocking.acquire("a")) {
                loseLock("a");
                lock.ensureHeld();
                throw new AssertionError("ensureHeld returned");
              }
            })
        .isInstanceOf(LockLostException.class);
  }

  @Test
  void interruptOnLossInterruptsBody() {
    IOException failure = new IOException("channel closed by interrupt");

    assertThatThrownBy(
            () ->
                blocking
                    .interruptOnLoss(true)
                    .withLock(
                        "a",
                        lock -> {
                          loseLock("a");
                          assertThat(Thread.currentThread().isInterrupted()).isTrue();
                          throw failure;
                        }))
        .isInstanceOf(LockLostException.class)
        .hasSuppressedException(failure);
  }

  @ParameterizedTest
  @CsvSource({"item, job", "job, item"})
  void closingLostNestedLockKeepsInterruptOfLostOuterLock(String first, String second) {
    BlockingLocker interrupting = blocking.interruptOnLoss(true);
    BlockingLock job = interrupting.acquire("job");
    BlockingLock item = interrupting.acquire("item");
    loseLock(first);
    loseLock(second);

    assertThatThrownBy(item::close).isInstanceOf(LockLostException.class);
    boolean interruptedForJob = Thread.currentThread().isInterrupted();
    assertThatThrownBy(job::close).isInstanceOf(LockLostException.class);

    assertThat(interruptedForJob).isTrue();
  }

  @Test
  void outerLossInterruptsAgainAfterNestedBodyConsumedInterrupt() {
    BlockingLocker interrupting = blocking.interruptOnLoss(true);
    BlockingLock job = interrupting.acquire("job");

    assertThatThrownBy(
            () ->
                interrupting.withLock(
                    "item",
                    item -> {
                      loseLock("job");
                      loseLock("item");
                      return new CompletableFuture<>().get();
                    }))
        .isInstanceOf(LockLostException.class);
    boolean interruptedForJob = Thread.currentThread().isInterrupted();
    assertThatThrownBy(job::close).isInstanceOf(LockLostException.class);

    assertThat(interruptedForJob).isTrue();
  }

  @Test
  void closingLostLockKeepsApplicationInterrupt() {
    BlockingLock lock = blocking.interruptOnLoss(true).acquire("a");
    Thread.currentThread().interrupt();
    loseLock("a");

    assertThatThrownBy(lock::close).isInstanceOf(LockLostException.class);

    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void lockIsRefreshedBetweenGrantAndBodyStart() {
    // Time advances after the lock is emitted and before the calling thread continues.
    InvocationHandler wakesLate =
        (proxy, method, args) ->
            Mono.<Object>fromDirect(
                subscriber -> {
                  locker.acquire("a", NO_WAIT).subscribe(subscriber);
                  time.advanceTimeBy(TTL.multipliedBy(3));
                });
    Class<?>[] types = {ReactiveLocker.class};
    var late = (ReactiveLocker) Proxy.newProxyInstance(types[0].getClassLoader(), types, wakesLate);

    assertThat(
            BlockingLocker.of(late)
                .<Boolean, RuntimeException>withLock("a", NO_WAIT, BlockingLock::isValid))
        .isTrue();
    assertThat(time.now(TimeUnit.SECONDS)).isEqualTo(3 * TTL.toSeconds());
  }

  @Test
  void bodyMayReleaseEarly() {
    boolean held =
        blocking
            .interruptOnLoss(true)
            .withLock(
                "a",
                lock -> {
                  lock.close();
                  BlockingLock.ensureNoneLost();
                  assertThatThrownBy(lock::ensureHeld).isInstanceOf(LockLostException.class);
                  return isHeld("a");
                });

    assertThat(held).isFalse();
  }

  @Test
  void interruptedThreadReleasesButDoesNotAcquire() {
    BlockingLock lock = blocking.acquire("a");
    Thread.currentThread().interrupt();

    lock.close();
    assertThatThrownBy(() -> blocking.acquire("a")).isInstanceOf(LockInterruptedException.class);

    assertThat(Thread.interrupted()).isTrue();
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void interruptedWaiterLeavesNoKey() throws Exception {
    BlockingLock holder = blocking.acquire("a");
    FutureTask<Boolean> waiter =
        new FutureTask<>(
            () -> {
              assertThatThrownBy(() -> blocking.acquire("a"))
                  .isInstanceOf(LockInterruptedException.class);
              return Thread.interrupted();
            });
    Thread thread = new Thread(waiter);
    thread.start();
    await().until(() -> locker.activity().size() == 2);

    thread.interrupt();

    assertThat(waiter.get()).isTrue();
    assertThat(locker.activity()).hasSize(1);
    holder.close();
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void grantArrivingAfterInterruptIsNotDropped() {
    TestPublisher<String> late =
        TestPublisher.createNoncompliant(TestPublisher.Violation.DEFER_CANCELLATION);
    Awaiter<String> awaiter = Awaiter.subscribeTo(Mono.fromDirect(late).contextCapture());
    List<String> undelivered = new ArrayList<>();
    Thread.currentThread().interrupt();

    assertThatThrownBy(() -> awaiter.awaitInterruptibly(undelivered::add))
        .isInstanceOf(InterruptedException.class);
    late.next("lock");

    assertThat(undelivered).containsExactly("lock");
  }

  @Test
  void nonBlockingThreadIsRejectedBeforeAnythingIsLocked() {
    StepVerifier.create(
            Mono.fromCallable(() -> blocking.acquire("a")).subscribeOn(Schedulers.parallel()))
        .verifyErrorSatisfies(
            e ->
                assertThat(e)
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("non-blocking thread parallel-"));
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void nullArgumentsAreRejectedBeforeAnythingIsLocked() {
    assertThatThrownBy(() -> blocking.withLock("a", null)).hasMessage("body must not be null");
    assertThatThrownBy(() -> blocking.acquire("a", null)).hasMessage("options must not be null");
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void onlyReentrantLockerAllowsNestedCall() {
    blocking.withLock(
        "a",
        outer -> {
          assertThat(blocking.tryAcquire("a")).isEmpty();
          assertThat(CompletableFuture.supplyAsync(() -> reentrant.tryAcquire("a")).join())
              .isEmpty();
          assertThat(reentrant.tryWithLock(List.of("a", "b"), NO_WAIT, inner -> isHeld("b")))
              .contains(true);
          assertThat(isHeld("b")).isFalse();
          assertThat(outer.isValid()).isTrue();
          return null;
        });
    assertThat(isHeld("a")).isFalse();
  }

  @Test
  void lossOfEnclosingLockIsVisibleInNestedBody() {
    assertThatThrownBy(
            () ->
                blocking.withLock(
                    "a",
                    outer ->
                        blocking.withLock(
                            "b",
                            inner -> {
                              loseLock("a");
                              inner.ensureHeld();
                              BlockingLock.ensureNoneLost();
                              throw new AssertionError("ensureNoneLost returned");
                            })))
        .isInstanceOfSatisfying(
            LockLostException.class, e -> assertThat(e.keys()).containsExactly("a"));
  }

  @Test
  void closingLockerWaitsForHoldersUntilCloseTimeout() {
    BlockingLock quick = blocking.acquire("a");
    BlockingLock slow = blocking.acquire("b");
    CompletableFuture<Void> closed = locker.close().toFuture();

    time.advanceTimeBy(Duration.ofSeconds(4));
    quick.ensureHeld();
    quick.close();
    assertThat(closed).isNotDone();

    time.advanceTimeBy(Duration.ofSeconds(2));
    assertThat(closed).isCompleted();
    assertThat(isHeld("b")).isTrue();
    assertThatThrownBy(slow::close).isInstanceOf(LockerClosedException.class);
  }
}
