// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import reactor.core.publisher.Mono;

/**
 * Makes the body and the loans of one lock exclude each other, since the store sees them all as one
 * holder. Thread-safe; callbacks run outside the monitor.
 */
final class LoanQueue implements LockLender {

  /** How long even a single attempt waits for a cancelled body, or a loan that may be cancelled. */
  private static final Duration GRACE = Duration.ofMillis(500);

  /** Lasts from the request until the handle has ended. */
  private record Entry(Request request, CompletableFuture<Lock> end) {
    boolean hasAny(Set<String> keys) {
      return !Collections.disjoint(request.keys(), keys);
    }
  }

  private final List<Entry> entries = new ArrayList<>();
  private final CompletableFuture<Boolean> bodyEnd = new CompletableFuture<>();
  private final Lock lender;
  private final LockMode mode; // as requested: a loan for reading may have an exclusive token
  private final BooleanSupplier isBodyCancelled;
  private final Runnable onLoanEnded;

  LoanQueue(Lock lender, LockMode mode, BooleanSupplier isBodyCancelled, Runnable onLoanEnded) {
    this.lender = lender;
    this.mode = mode;
    this.isBodyCancelled = isBodyCancelled;
    this.onLoanEnded = onLoanEnded;
  }

  void onBodyEnded(boolean keepsLock) {
    bodyEnd.complete(keepsLock);
  }

  synchronized boolean hasAny(Set<String> keys) {
    return entries.stream().anyMatch(entry -> entry.hasAny(keys));
  }

  /** Returns the acquisition if the lender does not cover the request. Subscribe once. */
  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    LockOptions wanted = request.options();
    boolean needsOwnGrant =
        wanted.fenced() || wanted.token().isPresent() || !wanted.holdAtLeast().isZero();
    if (needsOwnGrant || (mode == LockMode.SHARED && !wanted.shared())) {
      return acquisition;
    }
    Entry entry = new Entry(request, new CompletableFuture<>());
    return request
        .borrower()
        .borrowFrom(lender.token(), () -> end(entry))
        .map(loan -> endUnlessGranted(entry, enqueue(entry, loan, acquisition)))
        .orElse(acquisition);
  }

  /** Delays a loan behind the body and earlier loans. A permit takes another one instead. */
  private synchronized Mono<Lock> enqueue(Entry entry, Mono<Lock> loan, Mono<Lock> acquisition) {
    Request request = entry.request();
    List<Mono<?>> earlier = new ArrayList<>();
    entries.stream()
        .filter(other -> other.hasAny(request.keys()))
        .filter(other -> !(other.request().options().shared() && request.options().shared()))
        .forEach(other -> earlier.add(Mono.fromFuture(other.end(), true)));
    boolean isBodyActive = !bodyEnd.isDone() && !isBodyCancelled.getAsBoolean();
    boolean isPermit = mode == LockMode.PERMIT;
    if (isPermit && (isBodyActive || !earlier.isEmpty())) {
      return acquisition;
    }
    if (!bodyEnd.isDone() && mode != LockMode.SHARED) {
      // keepAlive fails if the body releases the lock itself.
      earlier.add(Mono.fromFuture(bodyEnd, true).or(lender.<Boolean>keepAlive().onErrorComplete()));
    }
    entries.add(entry);
    Duration wait = isPermit ? Duration.ZERO : request.options().waitAtMost();
    Duration maxWait =
        Collections.max(List.of(wait, isBodyActive ? UnjoinedWork.RESULT_DELAY : GRACE));
    Mono<Lock> ownGrant = acquisition.doFirst(() -> end(entry));
    Mono<Mono<Lock>> next =
        Mono.when(earlier)
            .thenReturn(Mono.defer(() -> bodyEnd.getNow(true) ? loan : ownGrant))
            .timeout(maxWait, Mono.just(isPermit ? ownGrant : request.refusal()));
    return earlier.isEmpty() ? loan : Mono.fromDirect(next.flatMapMany(chosen -> chosen));
  }

  private Mono<Lock> endUnlessGranted(Entry entry, Mono<Lock> loan) {
    AtomicBoolean granted = new AtomicBoolean();
    return loan.doOnNext(lock -> granted.set(true))
        .doFinally(
            signal -> {
              if (!granted.get()) {
                end(entry);
              }
            });
  }

  private void end(Entry entry) {
    synchronized (this) {
      entries.remove(entry);
    }
    onLoanEnded.run();
    entry.end().complete(null);
  }
}
