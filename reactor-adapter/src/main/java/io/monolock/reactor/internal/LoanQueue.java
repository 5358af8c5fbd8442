// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.internal.adapter.LockLender.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import reactor.core.publisher.Mono;

/**
 * Makes the loans of one lock exclude each other, since the store sees them all as one holder.
 * Thread-safe; callbacks run outside the monitor.
 */
final class LoanQueue {

  /** Lasts from the request until the handle has ended. */
  private record Entry(Request request, CompletableFuture<Lock> end) {
    boolean hasKeyOf(Request other) {
      return !Collections.disjoint(request.keys(), other.keys());
    }

    boolean excludes(Request other) {
      return hasKeyOf(other) && !(request.options().shared() && other.options().shared());
    }
  }

  private final List<Entry> entries = new ArrayList<>();
  private final Runnable onLoanEnded;

  LoanQueue(Runnable onLoanEnded) {
    this.onLoanEnded = onLoanEnded;
  }

  synchronized boolean hasKeyOf(Request request) {
    return entries.stream().anyMatch(entry -> entry.hasKeyOf(request));
  }

  /**
   * Returns a loan, which must be subscribed once. Returns nothing if the lender does not cover the
   * request, or if a permit would have to wait for another loan.
   */
  Optional<Mono<Lock>> borrow(Lock lender, Request request) {
    Entry entry = new Entry(request, new CompletableFuture<>());
    return request
        .borrower()
        .borrowFrom(lender.token(), () -> end(entry))
        .flatMap(loan -> enqueue(entry, loan))
        .map(loan -> endUnlessGranted(entry, loan));
  }

  /** Delays a loan until the earlier ones that exclude it have ended. */
  private synchronized Optional<Mono<Lock>> enqueue(Entry entry, Mono<Lock> loan) {
    Request request = entry.request();
    List<Mono<Lock>> earlier =
        entries.stream()
            .filter(other -> other.excludes(request))
            .map(other -> Mono.fromFuture(other.end(), true))
            .toList();
    if (!earlier.isEmpty() && LockMode.of(request.options()) == LockMode.PERMIT) {
      return Optional.empty();
    }
    entries.add(entry);
    if (earlier.isEmpty()) {
      return Optional.of(loan);
    }
    // Even a single attempt waits briefly, because an earlier loan may just have been cancelled.
    Duration maxWait =
        Collections.max(List.of(request.options().waitAtMost(), UnjoinedWork.RESULT_DELAY));
    Mono<Mono<Lock>> next =
        Mono.when(earlier).thenReturn(loan).timeout(maxWait, Mono.just(request.refusal()));
    return Optional.of(Mono.fromDirect(next.flatMapMany(chosen -> chosen)));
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
