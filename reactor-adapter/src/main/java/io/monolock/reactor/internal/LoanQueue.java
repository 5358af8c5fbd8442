// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import reactor.core.Disposables;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Makes a body and its loans exclude each other, since the store sees one holder. Thread-safe. */
final class LoanQueue {

  /** How long even a single attempt waits for a cancelled body, or a loan that may be cancelled. */
  private static final Duration GRACE = Duration.ofMillis(500);

  // By token, because a loan can lend too, and end first. Callbacks run outside this monitor.
  private static final Map<String, List<Entry>> ENTRIES = new HashMap<>();
  private static final AtomicLong CLOCK = new AtomicLong();

  /** Lasts from the request until the handle has ended. Its turn is 0 until it may start. */
  private record Entry(
      LoanQueue queue,
      Request call,
      long rank,
      boolean inLoan,
      AtomicLong turn,
      CompletableFuture<?> end) {
    boolean isQueuedBehind(Entry other) {
      return other.turn.get() == 0 && queue.equals(other.queue) && other.rank < rank;
    }

    boolean waitsFor(Entry other, boolean overtakes) {
      return (other.turn.get() > queue.ownTurn || (!overtakes && isQueuedBehind(other)))
          && call.store().equals(other.call.store())
          && !Collections.disjoint(call.keys(), other.call.keys())
          && !(call.options().shared() && other.call.options().shared());
    }
  }

  private final long ownTurn = CLOCK.get(); // Older loans of its keys are this lock or its lenders.
  private final CompletableFuture<Boolean> bodyEnd = new CompletableFuture<>();
  private final Lock lender;
  private final LockMode mode; // as requested: a loan for reading may have an exclusive token
  private final BooleanSupplier isBodyCancelled;
  private final Runnable onLoanEnded;
  private volatile String token = ""; // Read late, because that rules out a local handoff.

  LoanQueue(Lock lender, LockMode mode, BooleanSupplier isBodyCancelled, Runnable onLoanEnded) {
    this.lender = lender;
    this.mode = mode;
    this.isBodyCancelled = isBodyCancelled;
    this.onLoanEnded = onLoanEnded;
  }

  void onBodyEnded(boolean keepsLock) {
    bodyEnd.complete(keepsLock);
  }

  boolean hasKeyOf(Request call) {
    synchronized (ENTRIES) {
      return ENTRIES.getOrDefault(token, List.of()).stream()
          .anyMatch(it -> equals(it.queue) && !Collections.disjoint(it.call.keys(), call.keys()));
    }
  }

  /** Serves requests in order of arrival. Subscribe once. */
  Mono<Lock> lendOr(Request request, Mono<Lock> acquisition, boolean inLoan) {
    LockOptions wanted = request.options();
    boolean needsOwnGrant =
        wanted.fenced() || wanted.token().isPresent() || !wanted.holdAtLeast().isZero();
    if (needsOwnGrant || (mode == LockMode.SHARED && !wanted.shared())) {
      return acquisition;
    }
    token = lender.token();
    long rank = CLOCK.incrementAndGet();
    var entry = new Entry(this, request, rank, inLoan, new AtomicLong(), new CompletableFuture<>());
    return request
        .borrower()
        .borrowFrom(token, () -> end(entry))
        .map(loan -> endUnlessGranted(entry, enqueue(entry, loan, acquisition)))
        .orElse(acquisition);
  }

  /** Delays a loan behind the body and other loans. A permit takes another one instead. */
  private Mono<Lock> enqueue(Entry entry, Mono<Lock> loan, Mono<Lock> acquisition) {
    synchronized (ENTRIES) {
      ENTRIES.computeIfAbsent(token, first -> new ArrayList<>()).add(entry);
    }
    Mono<Void> turn =
        takeTurn(entry)
            .expand(ahead -> endOf(ahead).then(Mono.defer(() -> takeTurn(entry))))
            .then();
    Mono<Lock> ownGrant = acquisition.doFirst(() -> end(entry));
    boolean isBodyActive = !bodyEnd.isDone() && !isBodyCancelled.getAsBoolean();
    boolean isPermit = mode == LockMode.PERMIT;
    if (isPermit && (isBodyActive || entry.turn.get() == 0)) {
      return ownGrant;
    }
    Duration wait = isPermit ? Duration.ZERO : entry.call.options().waitAtMost();
    wait = Collections.max(List.of(wait, isBodyActive ? UnjoinedWork.RESULT_DELAY : GRACE));
    // keepAlive fails if the body releases the lock itself.
    Mono<?> body = Mono.fromFuture(bodyEnd, true).or(lender.<Boolean>keepAlive().onErrorComplete());
    boolean skipsBody = bodyEnd.isDone() || mode == LockMode.SHARED;
    Mono<Mono<Lock>> next =
        Mono.when(turn, skipsBody ? Mono.empty() : body)
            .thenReturn(Mono.defer(() -> bodyEnd.getNow(true) ? loan : ownGrant))
            .timeout(wait, Mono.just(isPermit ? ownGrant : entry.call.refusal()));
    return skipsBody && entry.turn.get() > 0 ? loan : Mono.fromDirect(next.flatMapMany(it -> it));
  }

  private Mono<Lock> endUnlessGranted(Entry entry, Mono<Lock> loan) {
    var undo = Disposables.swap();
    undo.replace(() -> end(entry));
    return loan.doOnNext(granted -> undo.replace(null)).doFinally(signal -> undo.dispose());
  }

  /** Takes the turn at once, or else returns the last entry that is in the way. */
  private Mono<Entry> takeTurn(Entry entry) {
    synchronized (ENTRIES) {
      List<Entry> all = ENTRIES.getOrDefault(token, List.of());
      // A queued request for several keys may be waiting for the loan around this request.
      // So may a writer, but it would starve if readers overtook it.
      boolean overtakes =
          entry.inLoan
              && all.stream().anyMatch(it -> entry.isQueuedBehind(it) && it.call.keys().size() > 1);
      var last = all.stream().filter(it -> entry.waitsFor(it, overtakes)).reduce((a, b) -> b);
      entry.turn.set(last.isEmpty() ? CLOCK.incrementAndGet() : 0);
      return Mono.justOrEmpty(last);
    }
  }

  /** Changes threads, or the entries of a long queue would all end on one stack. */
  private static Mono<?> endOf(Entry entry) {
    return Mono.fromFuture(entry.end, true).publishOn(Schedulers.parallel());
  }

  private void end(Entry entry) {
    synchronized (ENTRIES) {
      ENTRIES.computeIfPresent(token, (t, all) -> all.remove(entry) && all.isEmpty() ? null : all);
    }
    onLoanEnded.run();
    entry.end.complete(null);
  }
}
