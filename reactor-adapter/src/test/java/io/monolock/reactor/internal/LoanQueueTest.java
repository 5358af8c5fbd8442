// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockLender;
import io.monolock.memory.InMemoryLockStore;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;
import reactor.test.StepVerifier;
import reactor.util.context.Context;

class LoanQueueTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofMinutes(5));

  private final ReactiveLocker locker =
      ReactiveLocker.builder(InMemoryLockStore.create()).commandTimeout(LIMIT).build();

  @AfterEach
  void close() {
    locker.close().block(LIMIT);
  }

  @Test
  void singleAttemptFollowsLoanThatEndsPromptly() {
    Lock lock = locker.acquire("order", OPTIONS).block(LIMIT);
    LoanQueue lender = new LoanQueue(lock, LockMode.EXCLUSIVE, () -> true, () -> {});
    lender.onBodyEnded(true);
    Mono<Lock> attempt =
        locker.tryAcquire("order", OPTIONS).contextWrite(Context.of(LockLender.class, lender));
    Lock earlier = attempt.block(LIMIT);

    StepVerifier.withVirtualTime(() -> attempt)
        .thenAwait(Duration.ofMillis(50))
        .then(() -> earlier.release().block(LIMIT))
        .expectNextMatches(Lock::isValid)
        .expectComplete()
        .verify(LIMIT);
  }

  @Test
  void singleAttemptWaitsOnlyBrieflyForActiveBody() {
    Lock lock = locker.acquire("order", OPTIONS).block(LIMIT);

    StepVerifier.withVirtualTime(() -> attemptInActiveBody(lock, OPTIONS))
        .expectSubscription()
        .expectNoEvent(Duration.ofMillis(100))
        .expectComplete()
        .verify(LIMIT);
  }

  @Test
  void activeBodyGetsAnotherPermitAtOnce() {
    Lock lock = locker.acquire("order", OPTIONS.permits(2)).block(LIMIT);

    StepVerifier.withVirtualTime(() -> attemptInActiveBody(lock, OPTIONS.permits(2)))
        .expectNextMatches(Lock::isValid)
        .expectComplete()
        .verify(LIMIT);
  }

  private Mono<Lock> attemptInActiveBody(Lock lock, LockOptions options) {
    LoanQueue lender = new LoanQueue(lock, lock.mode(), () -> false, () -> {});
    return locker.tryAcquire("order", options).contextWrite(Context.of(LockLender.class, lender));
  }
}
