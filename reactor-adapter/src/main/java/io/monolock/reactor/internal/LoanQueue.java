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
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import reactor.core.Disposables;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Makes a body and its loans exclude each other, since the store sees one holder. Thread-safe. */
final class LoanQueue {

  /** How long even a single attempt waits for a cancelled body, or a loan that may be cancelled. */
  private static final Duration GRACE = Duration.ofMillis(500);

  // By token, because a loan can itself lend, and can end before its borrower. Callbacks run
  // outside this monitor.
  private static final Map<String, List<Entry>> ENTRIES = new HashMap<>();
  private static final AtomicLong CLOCK = new AtomicLong();

  /** Lasts from the request until the handle has ended. Its turn is 0 until it may start. */
  private record Entry(
      LoanQueue queue, Request call, boolean inLoan, AtomicLong turn, CompletableFuture<?> end) {
    boolean conflictsWith(Entry other) {
      return Objects.equals(call.store(), other.call.store())
          && !Collections.disjoint(call.keys(), other.call.keys())
          && !(call.options().shared() && other.call.options().shared());
    }
  }

  private final long ownTurn = CLOCK.get(); // Older loans of its keys are this lock or its lenders.
  private final CompletableFuture<Boolean> bodyEnd = new CompletableFuture<>();
  private final Lock lender;

  /** The requested mode, because a loan for reading may have an exclusive token. */
  private final LockMode mode;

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
    var entry = new Entry(this, request, inLoan, new AtomicLong(), new CompletableFuture<>());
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
    Optional<Entry> ahead = takeTurn(entry);
    Mono<Lock> ownGrant = acquisition.doFirst(() -> end(entry));
    boolean isBodyActive = !bodyEnd.isDone() && !isBodyCancelled.getAsBoolean();
    boolean isPermit = mode == LockMode.PERMIT;
    boolean skipsBody = bodyEnd.isDone() || mode == LockMode.SHARED;
    if (isPermit && (isBodyActive || ahead.isPresent())) {
      return ownGrant;
    }
    if (skipsBody && ahead.isEmpty()) {
      return loan;
    }
    Duration wait = isPermit ? Duration.ZERO : entry.call.options().waitAtMost();
    wait = Collections.max(List.of(wait, isBodyActive ? UnjoinedWork.RESULT_DELAY : GRACE));
    Flux<?> turn =
        Mono.justOrEmpty(ahead)
            .expand(it -> endOf(it).then(Mono.fromSupplier(() -> takeTurn(entry).orElse(null))));
    // keepAlive fails if the body releases the lock itself.
    Mono<?> body = Mono.fromFuture(bodyEnd, true).or(lender.<Boolean>keepAlive().onErrorComplete());
    Mono<Mono<Lock>> next =
        Mono.when(turn, skipsBody ? Mono.empty() : body)
            .or(entry.call.failOnClose())
            .thenReturn(Mono.defer(() -> bodyEnd.getNow(true) ? loan : ownGrant))
            .timeout(wait, Mono.just(isPermit ? ownGrant : entry.call.refusal()));
    return Mono.fromDirect(next.flatMapMany(it -> it));
  }

  private Mono<Lock> endUnlessGranted(Entry entry, Mono<Lock> loan) {
    var undo = Disposables.swap();
    undo.replace(() -> end(entry));
    return loan.doOnNext(granted -> undo.replace(null)).doFinally(signal -> undo.dispose());
  }

  /** Starts the entry at once, or else returns the last entry that blocks it. */
  private Optional<Entry> takeTurn(Entry entry) {
    synchronized (ENTRIES) {
      List<Entry> all = ENTRIES.getOrDefault(token, List.of());
      List<Entry> queued =
          all.stream()
              .takeWhile(it -> !it.equals(entry))
              .filter(it -> equals(it.queue) && it.turn.get() == 0)
              .toList();
      // A queued request for several keys may be waiting for the loan around this request.
      // So may a writer, but it would starve if readers overtook it.
      boolean overtakes = entry.inLoan && queued.stream().anyMatch(it -> it.call.keys().size() > 1);
      Stream<Entry> running = all.stream().filter(it -> it.turn.get() > ownTurn);
      Stream<Entry> ahead = overtakes ? running : Stream.concat(running, queued.stream());
      Optional<Entry> last = ahead.filter(entry::conflictsWith).reduce((a, b) -> b);
      entry.turn.set(last.isEmpty() ? CLOCK.incrementAndGet() : 0);
      return last;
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
