// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.handle;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.engine.lease.Hold;
import io.monolock.engine.lease.Loan;
import io.monolock.engine.runtime.EngineContext;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** Acquires a {@link Loan}, or an ordinary lock if the lender turns out to be lost. */
public final class LoanRequest {

  private static final Duration MIN_TTL = Duration.ofMillis(10);

  private LoanRequest() {}

  /** Returns nothing if the lender's mode does not cover the requested one. */
  public static Optional<Mono<Lock>> of(
      EngineContext engine,
      Hold lender,
      Loan loan,
      LockOptions requested,
      Function<LockOptions, Mono<Lock>> acquire) {
    LockOptions held = lender.options();
    boolean sameMode = held.permits() == requested.permits() && held.weight() >= requested.weight();
    boolean readUnderWrite = held.permits() == 1 && requested.shared();
    if (!sameMode && !readUnderWrite) {
      return Optional.empty();
    }
    LockOptions reentry =
        requested.permits(held.permits()).weight(held.weight()).token(lender.lease().token());
    // Without this check, reentering would recreate a deleted key and hide the lender's loss.
    return Optional.of(
        Mono.defer(() -> confirm(engine, lender))
            .onErrorComplete(LockStoreException.class) // The acquisition retries or reports it.
            .cast(Lock.class)
            .switchIfEmpty(acquire.apply(reentry).contextWrite(Context.of(Loan.class, loan)))
            .onErrorResume(
                LockLostException.class, lost -> acquire.apply(requested).doFirst(loan.onEnd())));
  }

  /** Asks for no more time than the lender has left, so that its {@code maxHold} still applies. */
  private static Mono<Void> confirm(EngineContext engine, Hold lender) {
    Duration ttl = Collections.max(List.of(lender.remaining(), MIN_TTL));
    return ExtendRequest.mono(engine, lender, lender.keys(), ttl);
  }
}
