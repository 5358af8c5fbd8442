// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor.internal;

import io.monolock.Lock;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.LockLender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import reactor.core.publisher.Mono;

/** Makes a body and its loans exclude each other, since the store sees one holder. Thread-safe. */
final class LoanQueue implements LockLender {

  /** How long even a single attempt waits for a cancelled body, or a loan that may be cancelled. */
  private static final Duration GRACE = Duration.ofMillis(500);

  /** By token, because a loan can lend too, and end first. Callbacks run outside this monitor. */
  private static final Map<String, List<Entry>> ENTRIES = new HashMap<>();

  private static final AtomicLong TURNS = new AtomicLong();

  /** Lasts from the request until the handle has ended. Its turn is 0 until it may start. */
  private record Entry(LoanQueue queue, Request call, AtomicLong turn, CompletableFuture<?> start) {
    boolean waitsFor(Entry other) {
      boolean bothRead = call.options().shared() && other.call.options().shared();
      return other.turn.get() > queue.ownTurn && call.hasAny(other.call.keys()) && !bothRead;
    }
  }

  private final long ownTurn = TURNS.get(); // Older loans of its keys are this lock or its lenders.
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

  boolean hasKeyOf(Request request) {
    synchronized (ENTRIES) {
      return ENTRIES.getOrDefault(token, List.of()).stream()
          .anyMatch(entry -> equals(entry.queue) && request.hasAny(entry.call.keys()));
    }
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
    token = lender.token();
    Entry entry = new Entry(this, request, new AtomicLong(), new CompletableFuture<>());
    return request
        .borrower()
        .borrowFrom(token, () -> end(entry))
        .map(loan -> endUnlessGranted(entry, enqueue(entry, loan, acquisition)))
        .orElse(acquisition);
  }

  /** Delays a loan behind the body and other loans. A permit takes another one instead. */
  private Mono<Lock> enqueue(Entry entry, Mono<Lock> loan, Mono<Lock> acquisition) {
    update(entries -> entries.add(entry));
    Mono<Lock> ownGrant = acquisition.doFirst(() -> end(entry));
    boolean isBodyActive = !bodyEnd.isDone() && !isBodyCancelled.getAsBoolean();
    boolean isPermit = mode == LockMode.PERMIT;
    if (isPermit && (isBodyActive || !entry.start.isDone())) {
      return ownGrant;
    }
    Duration wait = isPermit ? Duration.ZERO : entry.call.options().waitAtMost();
    wait = Collections.max(List.of(wait, isBodyActive ? UnjoinedWork.RESULT_DELAY : GRACE));
    // keepAlive fails if the body releases the lock itself.
    Mono<?> body = Mono.fromFuture(bodyEnd, true).or(lender.<Boolean>keepAlive().onErrorComplete());
    boolean skipsBody = bodyEnd.isDone() || mode == LockMode.SHARED;
    Mono<Mono<Lock>> next =
        Mono.when(Mono.fromFuture(entry.start, true), skipsBody ? Mono.empty() : body)
            .thenReturn(Mono.defer(() -> bodyEnd.getNow(true) ? loan : ownGrant))
            .timeout(wait, Mono.just(isPermit ? ownGrant : entry.call.refusal()));
    return skipsBody && entry.start.isDone() ? loan : Mono.fromDirect(next.flatMapMany(it -> it));
  }

  private Mono<Lock> endUnlessGranted(Entry entry, Mono<Lock> loan) {
    AtomicReference<Runnable> undo = new AtomicReference<>(() -> end(entry));
    return loan.doOnNext(granted -> undo.set(() -> {})).doFinally(signal -> undo.get().run());
  }

  private void end(Entry entry) {
    update(entries -> entries.remove(entry));
    onLoanEnded.run();
  }

  /** An entry that waits holds up no other, since it may wait for a loan that needs more keys. */
  private void update(Consumer<List<Entry>> change) {
    List<Entry> started = new ArrayList<>();
    synchronized (ENTRIES) {
      List<Entry> entries = ENTRIES.computeIfAbsent(token, first -> new ArrayList<>());
      change.accept(entries);
      for (Entry entry : entries) {
        if (entry.turn.get() == 0 && entries.stream().noneMatch(entry::waitsFor)) {
          entry.turn.set(TURNS.incrementAndGet());
          started.add(entry);
        }
      }
      ENTRIES.remove(token, List.of());
    }
    started.forEach(entry -> entry.start.complete(null));
  }
}
