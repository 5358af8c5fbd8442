// SPDX-License-Identifier: Apache-2.0
package io.monolock.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** What a loan does on every store. */
public final class LoanContract {

  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final LockOptions OPTIONS = LockOptions.of(Duration.ofMinutes(5));
  private static final List<String> KEYS = List.of("{a}1", "{a}2", "b", "c");
  private static final List<String> BORROWED = List.of("{a}1", "b");

  private LoanContract() {}

  /** Turns the acquisitions of a publisher into loans. */
  public static <T> Function<Mono<T>, Mono<T>> borrowingFrom(Lock lock) {
    LockLender lender =
        (request, own) -> request.borrower().borrowFrom(lock.token(), () -> {}).orElse(own);
    return source -> source.contextWrite(Context.of(LockLender.class, lender));
  }

  public static void assertLastHoldFreesEachKey(ReactiveLocker locker, ReactiveLocker rival) {
    Lock lender = locker.acquire(KEYS, OPTIONS).block(LIMIT);
    Mono<Lock> borrow = locker.acquire(BORROWED, OPTIONS).transform(borrowingFrom(lender));

    assertThat(borrow.block(LIMIT).release().block(LIMIT)).isTrue();
    assertThat(lender.ttl().block(LIMIT)).isPositive();

    Lock loan = borrow.block(LIMIT);
    assertThat(lender.release().block(LIMIT)).isTrue();
    assertAvailable(rival, List.of("{a}2", "c"));
    assertThat(loan.ttl().block(LIMIT)).isPositive();

    assertThat(loan.release().block(LIMIT)).isTrue();
    assertAvailable(rival, KEYS);
  }

  private static void assertAvailable(ReactiveLocker rival, List<String> keys) {
    Flux<String> locked =
        Flux.fromIterable(keys)
            .concatMap(key -> rival.withLock(key, OPTIONS.waitAtMost(LIMIT), Mono.just(key)));
    assertThat(locked.collectList().block(LIMIT)).isEqualTo(keys);
  }
}
