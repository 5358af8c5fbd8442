// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import reactor.core.publisher.Mono;

/**
 * Makes the body and the loans of one lock exclude each other, since the store sees them all as one
 * holder. Thread-safe; callbacks run outside the monitor.
 */
final class LoanQueue implements LockLender {

  /** Even a single attempt waits, because the body or a loan may just have been cancelled. */
  private static final Duration MIN_WAIT = Duration.ofMillis(500);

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
  private final CompletableFuture<Boolean> bodyEnd = new CompletableFuture<>();
  private final Lock lender;
  private final Runnable onLoanEnded;

  LoanQueue(Lock lender, Runnable onLoanEnded) {
    this.lender = lender;
    this.onLoanEnded = onLoanEnded;
  }

  void onBodyEnded(boolean keepsLock) {
    bodyEnd.complete(keepsLock);
  }

  synchronized boolean hasKeyOf(Request request) {
    return entries.stream().anyMatch(entry -> entry.hasKeyOf(request));
  }

  /** Returns the acquisition if the lender does not cover the request. Subscribe once. */
  @Override
  public Mono<Lock> lendOr(Request request, Mono<Lock> acquisition) {
    Entry entry = new Entry(request, new CompletableFuture<>());
    return request
        .borrower()
        .borrowFrom(lender.token(), () -> end(entry))
        .map(loan -> endUnlessGranted(entry, enqueue(entry, loan, acquisition)))
        .orElse(acquisition);
  }

  /**
   * Delays a loan behind the body and earlier loans. A permit waits briefly, then takes another.
   */
  private synchronized Mono<Lock> enqueue(Entry entry, Mono<Lock> loan, Mono<Lock> acquisition) {
    Request request = entry.request();
    List<Mono<?>> earlier = new ArrayList<>();
    if (!bodyEnd.isDone() && lender.mode() != LockMode.SHARED) {
      // keepAlive fails if the body releases the lock itself.
      earlier.add(Mono.fromFuture(bodyEnd, true).or(lender.<Boolean>keepAlive().onErrorComplete()));
    }
    entries.stream()
        .filter(other -> other.excludes(request))
        .forEach(other -> earlier.add(Mono.fromFuture(other.end(), true)));
    entries.add(entry);
    if (earlier.isEmpty()) {
      return loan;
    }
    Duration maxWait = Collections.max(List.of(request.options().waitAtMost(), MIN_WAIT));
    Mono<Lock> ifKept =
        Mono.defer(() -> bodyEnd.getNow(true) ? loan : acquisition.doOnNext(lock -> end(entry)));
    Mono<Mono<Lock>> turn = Mono.when(earlier).thenReturn(ifKept);
    Mono<Mono<Lock>> next =
        lender.mode() == LockMode.PERMIT
            ? turn.timeout(MIN_WAIT, Mono.just(acquisition.doFirst(() -> end(entry))))
            : turn.timeout(maxWait, Mono.just(request.refusal()));
    return Mono.fromDirect(next.flatMapMany(chosen -> chosen));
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
