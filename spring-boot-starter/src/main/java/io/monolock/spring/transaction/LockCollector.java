// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.Lock;
import io.monolock.LockOptions;
import io.monolock.internal.Text;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Gives one call the locks that its transaction has, and acquires those that it should keep. */
final class LockCollector {

  private final TransactionCall call;
  private final LockRequest request;
  private final TransactionLocks transaction;

  LockCollector(TransactionCall call, TransactionLocks transaction) {
    this.call = call;
    this.request = call.request();
    this.transaction = transaction;
  }

  /** Uses a lock of another transaction without changing how long that one keeps it. */
  void borrow(TransactionLock held) {
    if (held.join(call, true)) {
      call.use(held, Participation.BORROWER);
      if (call.participation().retention() != null && !transaction.isReadOnly()) {
        transaction.addBorrowed(held);
      }
    }
  }

  Flux<Void> collect() {
    return Flux.concat(
        Mono.defer(this::awaitMinimumHold),
        Mono.defer(this::releaseReadLocksForUpgrade),
        Mono.fromRunnable(this::reuseLocks),
        Mono.defer(this::acquireMissing));
  }

  /** The {@code holdAtLeast} of an earlier call makes its keys busy for this transaction too. */
  private Mono<Void> awaitMinimumHold() {
    Duration remaining =
        transaction.locksFor(request).stream()
            .filter(
                held ->
                    !(held.isShared() && request.isShared()) && !held.isUsedBy(call::isNestedIn))
            .map(held -> held.remainingMinimumHold(request.keys()))
            .reduce(Duration.ZERO, TransactionLock::longer);
    if (remaining.isZero()) {
      return Mono.empty();
    }
    return remaining.compareTo(call.remainingWait()) > 0
        ? Mono.error(call.notAcquired(remaining))
        : Mono.delay(remaining).then();
  }

  /**
   * A writer would wait for its own transaction's read lock, and no store can upgrade atomically.
   * Giving up the read lock is safe only if the transaction does not write what it has read.
   */
  private Mono<Void> releaseReadLocksForUpgrade() {
    List<Mono<Void>> releases = new ArrayList<>();
    for (TransactionLock held : transaction.locksFor(request)) {
      if (held.isShared() && !request.isShared() && !held.isUsedBy(anyCall -> true)) {
        if (!transaction.isReadOnly() && call.participation().retention() != null) {
          return Mono.error(upgradeRefused(held));
        }
        if (held.releaseIfIdle()) {
          releases.add(held.awaitRelease());
        }
      }
    }
    return Mono.when(releases);
  }

  private IllegalStateException upgradeRefused(TransactionLock readLock) {
    return new IllegalStateException(
        request.callerName()
            + " needs the write lock, but its transaction holds a read lock on "
            + Text.shown(readLock.keys())
            + ". Another writer could get in between and outdate what the transaction has read,"
            + " such as cached JPA entities. Take the write lock first. If the writer does not rely"
            + " on that data, set holdUntilCommit = false on the reader.");
  }

  private void reuseLocks() {
    for (TransactionLock held : transaction.locksFor(request)) {
      // The locker decides whether a nested call is busy, as it does without a transaction.
      boolean mayBeBusy = request.mayBeSkipped() && held.isUsedBy(call::isNestedIn);
      if (!mayBeBusy && held.join(call, call.participation().limitsOnlyItself())) {
        call.use(held, call.participation());
      }
    }
  }

  private Mono<Void> acquireMissing() {
    List<TransactionLock> reused = call.locks();
    LockOptions options = call.withRemainingWait(request.options()).finishOnCancel(true);
    if (reused.size() == 1 && needsAnotherGrant(reused.get(0))) {
      TransactionLock held = reused.get(0);
      String token = held.handlesFor(request.keys()).get(0).token();
      return acquire(
          request.keys(),
          options.shared(held.isShared()).token(token),
          lock -> {
            held.addGrant(lock, options);
            transaction.add(held, lock.keys());
          });
    }
    Set<String> missing = new LinkedHashSet<>(request.keys());
    reused.forEach(held -> missing.removeIf(held::holds));
    if (missing.isEmpty() || call.participation().retention() == null) {
      return Mono.empty();
    }
    return acquire(
        missing,
        options,
        lock -> {
          TransactionLock held = new TransactionLock(call, lock);
          transaction.add(held, lock.keys());
          call.use(held, call.participation());
        });
  }

  private boolean needsAnotherGrant(TransactionLock held) {
    return (request.isShared() || !held.isShared()) && held.lacksSomethingFor(request);
  }

  /**
   * The owner also receives a lock that arrives after a cancellation. The map hides it from discard
   * hooks.
   */
  private Mono<Void> acquire(Collection<String> keys, LockOptions options, Consumer<Lock> owner) {
    return request
        .locker()
        .acquire(keys, LockOptions.forScope(options))
        .doOnNext(owner)
        .map(Lock::keys)
        .then();
  }
}
