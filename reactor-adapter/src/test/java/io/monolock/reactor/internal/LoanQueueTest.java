// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockLender;
import io.monolock.memory.InMemoryLockStore;
import io.monolock.store.LockStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.test.StepVerifier;
import reactor.util.context.Context;

class LoanQueueTest {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofMinutes(5));

  private final List<String> storeCalls = new CopyOnWriteArrayList<>();
  private final ReactiveLocker locker =
      ReactiveLocker.builder(recording(InMemoryLockStore.create()))
          .commandTimeout(LIMIT)
          .closeTimeout(OPTIONS.ttl())
          .build();

  /** Forwards {@code equals} too, so the result is not equal to itself. */
  private LockStore recording(LockStore store) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          storeCalls.add(method.getName());
          return method.invoke(store, arguments);
        };
    Class<?>[] types = {LockStore.class};
    return (LockStore) Proxy.newProxyInstance(getClass().getClassLoader(), types, handler);
  }

  @AfterEach
  void close() {
    locker.close().block(LIMIT);
  }

  @Test
  void singleAttemptFollowsLoanThatEndsPromptly() {
    Lock lock = locker.acquire("order", OPTIONS).block(LIMIT);
    LoanQueue lender = afterBody(lock);
    Mono<Lock> attempt = locker.tryAcquire("order", OPTIONS).contextWrite(contextOf(lender));
    Lock earlier = attempt.block(LIMIT);

    StepVerifier.withVirtualTime(() -> attempt)
        .thenAwait(Duration.ofMillis(50))
        .then(() -> earlier.release().block(LIMIT))
        .expectNextMatches(Lock::isValid)
        .expectComplete()
        .verify(LIMIT);
  }

  @Test
  void readerDoesNotOvertakeWaitingWriter() {
    Context cleanup = contextOf(afterBody(locker.acquire("order", OPTIONS).block(LIMIT)));
    LockOptions waiting = OPTIONS.waitAtMost(LIMIT);
    Mono<Lock> read = locker.acquire("order", waiting.shared(true)).contextWrite(cleanup);
    Lock first = read.block(LIMIT);
    var writer = locker.acquire("order", waiting).contextWrite(cleanup).toFuture();
    var second = read.toFuture();

    first.release().block(LIMIT);
    Lock written = Mono.fromFuture(writer).block(LIMIT);

    assertThat(second).isNotDone();
    written.release().block(LIMIT);
    assertThat(Mono.fromFuture(second).block(LIMIT).isValid()).isTrue();
  }

  @Test
  void requestsInsideLoanAreServedInOrder() {
    LoanQueue lender = afterBody(locker.acquire("order", OPTIONS).block(LIMIT));
    Mono<Lock> loan = locker.acquire("order", OPTIONS.waitAtMost(LIMIT));
    Lock first = loan.contextWrite(contextOf(lender)).block(LIMIT);
    var served =
        Flux.range(0, 5)
            .flatMap(
                number ->
                    loan.contextWrite(contextOf(lender, number > 0))
                        .flatMapMany(
                            lock ->
                                Flux.just(number).concatWith(lock.release().then(Mono.empty()))))
            .collectList()
            .toFuture();

    first.release().block(LIMIT);

    assertThat(Mono.fromFuture(served).block(LIMIT)).containsExactly(0, 1, 2, 3, 4);
  }

  @Test
  void longQueueIsServedAfterLockIsReleased() {
    int requests = 2_000;
    Lock lock = locker.acquire("order", OPTIONS).block(LIMIT);
    LoanQueue lender = new LoanQueue(lock, LockMode.EXCLUSIVE, () -> true, () -> {});
    Mono<Boolean> cleanup =
        locker
            .acquire("order", OPTIONS.waitAtMost(OPTIONS.ttl()))
            .contextWrite(contextOf(lender))
            .flatMap(Lock::release);
    var served = Flux.range(0, requests).flatMap(it -> cleanup, requests).count().toFuture();

    lender.onBodyEnded(false);
    lock.release().block(LIMIT);

    assertThat(Mono.fromFuture(served).block(LIMIT)).isEqualTo(requests);
  }

  @Test
  void closeFailsQueuedRequestWhileLoanFinishes() {
    LoanQueue queue = afterBody(locker.acquire("order", OPTIONS).block(LIMIT));
    // The scope would release its lock for a request that asks for its own grant.
    Mono<Lock> ownGrant = Mono.error(() -> new IllegalStateException("asked for its own grant"));
    LockLender lender = (request, acquisition) -> queue.lendOr(request, ownGrant, false);
    Context cleanup = Context.of(LockLender.class, lender);
    Sinks.Empty<Void> work = Sinks.empty();
    Lock loan =
        locker.acquire("order", OPTIONS.finishOnCancel(true)).contextWrite(cleanup).block(LIMIT);
    var finishing = loan.releaseAfter(work.asMono()).toFuture();
    storeCalls.clear();

    StepVerifier.create(
            locker.acquire("order", OPTIONS.waitAtMost(OPTIONS.ttl())).contextWrite(cleanup))
        .then(() -> locker.close().subscribe())
        .expectError(LockerClosedException.class)
        .verify(LIMIT);

    boolean wasAborted = finishing.isDone();
    work.tryEmitEmpty();
    assertThat(wasAborted).isFalse();
    assertThat(storeCalls).doesNotContain("extend", "extendAll");
  }

  @Test
  void loanDoesNotWaitForSameTokenInAnotherStore() {
    ReactiveLocker other =
        ReactiveLocker.builder(InMemoryLockStore.create()).commandTimeout(LIMIT).build();
    LockOptions owned = OPTIONS.token("worker-1-0123456789abc");
    Context first = contextOf(afterBody(locker.acquire("order", owned).block(LIMIT)));
    Context second = contextOf(afterBody(other.acquire("order", owned).block(LIMIT)));
    locker.acquire("order", OPTIONS).contextWrite(first).block(LIMIT);

    try {
      assertThat(other.tryAcquire("order", OPTIONS).contextWrite(second).block(LIMIT)).isNotNull();
    } finally {
      other.close().block(LIMIT);
    }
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
    return locker.tryAcquire("order", options).contextWrite(contextOf(lender));
  }

  private static LoanQueue afterBody(Lock lock) {
    LoanQueue lender = new LoanQueue(lock, LockMode.EXCLUSIVE, () -> true, () -> {});
    lender.onBodyEnded(true);
    return lender;
  }

  private static Context contextOf(LoanQueue queue) {
    return contextOf(queue, false);
  }

  private static Context contextOf(LoanQueue queue, boolean isInsideLoan) {
    LockLender lender = (request, acquisition) -> queue.lendOr(request, acquisition, isInsideLoan);
    return Context.of(LockLender.class, lender);
  }
}
