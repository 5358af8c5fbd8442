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
  void activeBodyIsRefusedItsOwnKeyAtOnce() {
    StepVerifier.withVirtualTime(() -> attemptInActiveBody(OPTIONS)).expectComplete().verify(LIMIT);
  }

  @Test
  void activeBodyGetsAnotherPermitAtOnce() {
    StepVerifier.withVirtualTime(() -> attemptInActiveBody(OPTIONS.permits(2)))
        .expectNextMatches(Lock::isValid)
        .expectComplete()
        .verify(LIMIT);
  }

  private Mono<Lock> attemptInActiveBody(LockOptions options) {
    return locker
        .acquire("order", options)
        .map(lock -> new LoanQueue(lock, lock.mode(), () -> false, () -> {}))
        .flatMap(
            lender ->
                locker
                    .tryAcquire("order", options)
                    .contextWrite(Context.of(LockLender.class, lender)));
  }
}
