// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.LockOptions;
import io.monolock.blocking.BlockingLock;
import io.monolock.internal.adapter.EnclosingLocks;
import io.monolock.internal.adapter.Finisher;
import io.monolock.internal.adapter.Finisher.Enclosing;
import io.monolock.spring.transaction.Transactions;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/**
 * What its caller's cancellation does to one asynchronous call, by the rules of {@link
 * io.monolock.spring.Locked#finishOnCancel}. The finisher encloses the whole call, so the code for
 * transactions, coroutines and fallbacks sees only the cancellations that must stop the method.
 */
final class Cancellation {

  /** Stops the method at once. */
  static final Cancellation FOLLOWS = new Cancellation(null, Duration.ZERO);

  private final @Nullable Finisher finisher;
  private final Duration limit;

  private Cancellation(@Nullable Finisher finisher, Duration limit) {
    this.finisher = finisher;
    this.limit = limit;
  }

  static Cancellation of(
      LockedMethod method,
      LockOptions options,
      ContextView subscriber,
      @Nullable Transactions transactions) {
    if (options.finishOnCancel()) {
      return finishing(
          method,
          LockOptions.NO_LIMIT,
          startsR2dbcTransaction(method, transactions) ? Enclosing.KEPT : Enclosing.IGNORED);
    }
    boolean isTurnedOff = options.finishLimit().isPresent();
    if (isTurnedOff || (transactions != null && transactions.encloses(subscriber))) {
      return FOLLOWS;
    }
    boolean isOutermostSingleWrite =
        method.result() != ResultType.FLUX && !options.shared() && !isInsideLock(subscriber);
    return isOutermostSingleWrite || startsR2dbcTransaction(method, transactions)
        ? finishing(method, options.ttl(), Enclosing.REQUIRED)
        : FOLLOWS;
  }

  private static Cancellation finishing(LockedMethod method, Duration limit, Enclosing enclosing) {
    return new Cancellation(new Finisher(method::name, enclosing), limit);
  }

  /** A blocking body passes no context to its calls unless the application does that. */
  private static boolean isInsideLock(ContextView subscriber) {
    EnclosingLocks locks = EnclosingLocks.of(subscriber);
    return (locks != null && locks.isHeld()) || BlockingLock.current().isPresent();
  }

  /** A driver can send a cancelled statement after the rollback, where it commits by itself. */
  private static boolean startsR2dbcTransaction(
      LockedMethod method, @Nullable Transactions transactions) {
    return transactions != null && transactions.mayStartR2dbcTransaction(method.declaration());
  }

  /** Applies the rule to the whole call, including its wait. */
  Mono<Object> around(Mono<Object> call) {
    return finisher == null ? call : finisher.around(call);
  }

  Flux<Object> around(Flux<Object> call) {
    return finisher == null ? call : finisher.around(call);
  }

  /** Marks the method or its fallback, from whose start the call finishes. */
  Mono<Object> protect(Mono<Object> work) {
    return finisher == null ? work : finisher.protect(limit, work);
  }

  Flux<Object> protect(Flux<Object> work) {
    return finisher == null ? work : finisher.protect(limit, work);
  }
}
