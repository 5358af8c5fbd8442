// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.ReactiveLocker;
import io.monolock.blocking.BlockingLocker;
import io.monolock.reactor.CurrentLock;
import io.monolock.reactor.LockOperators;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;

/**
 * A locked call inside a transaction.
 *
 * <p>The call passes the transaction's {@link CallGate} and acquires the keys that the transaction
 * lacks, which then belong to the transaction. The method runs in a reentrant scope of those locks,
 * so its end releases nothing. A call without {@code holdUntilCommit} also reuses the transaction's
 * locks, but releases the other keys itself.
 */
final class TransactionCall {

  /**
   * How a method relates to its caller's transaction.
   *
   * @param holdsUntilCommit whether the transaction takes ownership of the lock
   * @param transactional whether the method declares that its work is part of the transaction
   */
  record Participation(boolean holdsUntilCommit, boolean transactional) {}

  private final TransactionLocks transaction;
  private final LockedCall call;
  private final LockOptions options;
  private final Participation participation;
  private final @Nullable TransactionCall enclosing;
  private final long startedAt = System.nanoTime();

  /** The caller, and the method's work if it finishes after a cancellation. */
  private final AtomicInteger users = new AtomicInteger();

  private final Sinks.Empty<Void> ended = Sinks.empty();

  /** The transaction's locks in which the method runs, oldest first. Null until all are held. */
  private volatile @Nullable List<TransactionLock> locks;

  TransactionCall(
      TransactionLocks transaction,
      LockedCall call,
      Participation participation,
      @Nullable TransactionCall enclosing) {
    this.transaction = transaction;
    this.call = call;
    this.options = call.options();
    this.participation = participation;
    this.enclosing = enclosing;
  }

  // Running the method

  <T> T run(BlockingLocker blocking, BlockingLocker.Body<T, Throwable> body) throws Throwable {
    Mono<Lock> acquisition =
        prepare()
            .flatMapMany(
                held ->
                    lockerFor(held)
                        .acquire(call.keys(), withRemainingWait())
                        .contextWrite(context -> withLocks(context, held)))
            .as(Mono::fromDirect);
    try {
      return blocking.withLockFrom(call.keys(), acquisition, body);
    } catch (Throwable failure) {
      onFailure(failure);
      throw failure;
    } finally {
      transaction.onCallEnded(this);
    }
  }

  Flux<Object> run(Publisher<Object> work) {
    // The transaction's locks always have finishOnCancel, so this call's own setting applies here.
    Flux<Object> body =
        options.finishOnCancel() ? using(work) : Flux.from(work).takeUntilOther(ended.asMono());
    Flux<Object> locked =
        prepare()
            .flatMapMany(
                held ->
                    body.transform(
                            LockOperators.locked(lockerFor(held), call.keys(), withRemainingWait()))
                        .contextWrite(context -> withLocks(context, held)));
    return using(locked.doOnError(this::onFailure))
        .contextWrite(context -> context.put(TransactionCall.class, this));
  }

  /** Ends the call before the terminal signal, on which the caller may start its next call. */
  private Flux<Object> using(Publisher<Object> source) {
    return Flux.using(
        users::incrementAndGet,
        count -> source,
        count -> {
          if (users.decrementAndGet() == 0) {
            ended.tryEmitEmpty();
            transaction.onCallEnded(this);
          }
        });
  }

  private ReactiveLocker lockerFor(List<TransactionLock> held) {
    return held.isEmpty() ? call.locker() : call.reentrantLocker();
  }

  private Context withLocks(Context context, List<TransactionLock> held) {
    Context result = context;
    for (TransactionLock each : held) {
      result = CurrentLock.with(call.locker(), each.lock()).apply(result);
    }
    return result;
  }

  /** The loss is signalled outside the method's transaction advice, so a caller could catch it. */
  private void onFailure(Throwable failure) {
    if (participation.transactional()) {
      call.lossIn(failure).ifPresent(transaction::veto);
    }
  }

  // Acquiring for the transaction

  private Mono<List<TransactionLock>> prepare() {
    return Mono.defer(() -> transaction.gate().enter(this, options.waitAtMost()))
        .then(Mono.defer(this::awaitMinimumHold))
        .then(Mono.defer(this::releaseReadLocksForUpgrade))
        .then(Mono.defer(this::acquireMissing))
        .doOnNext(
            held -> {
              locks = held;
              transaction.gate().admitWaitingCalls();
            });
  }

  /** The {@code holdAtLeast} of an earlier call makes its keys busy for this transaction too. */
  private Mono<Void> awaitMinimumHold() {
    Duration remaining =
        transaction.locksFor(call).stream()
            .filter(held -> !(held.isShared() && isShared()) && !isUsedByEnclosingCall(held))
            .map(TransactionLock::remainingMinimumHold)
            .max(Comparator.naturalOrder())
            .orElse(Duration.ZERO);
    if (remaining.isNegative() || remaining.isZero()) {
      return Mono.empty();
    }
    return remaining.compareTo(remainingWait()) > 0
        ? Mono.error(notAcquired(remaining))
        : Mono.delay(remaining).then();
  }

  /** A writer would wait for its own transaction's read lock. No store can upgrade atomically. */
  private Mono<Void> releaseReadLocksForUpgrade() {
    return Mono.when(
        transaction.locksFor(call).stream()
            .filter(
                held -> held.isShared() && !isShared() && !transaction.gate().isInUse(held, this))
            .map(TransactionLock::release)
            .toList());
  }

  private Mono<List<TransactionLock>> acquireMissing() {
    List<TransactionLock> reusable = new ArrayList<>(transaction.locksFor(call));
    if (call.method().mayBeSkipped()) {
      // The locker decides whether a nested call is busy, as it does without a transaction.
      reusable.removeIf(this::isUsedByEnclosingCall);
    }
    Set<String> missing = new LinkedHashSet<>(call.keys());
    reusable.forEach(held -> missing.removeAll(held.lock().keys()));
    if (reusable.size() == 1 && needsMoreThan(reusable.get(0), missing)) {
      TransactionLock held = reusable.get(0);
      return acquire(
              call.keys(), withRemainingWait().shared(held.isShared()).token(held.lock().token()))
          .map(List::of);
    }
    if (missing.isEmpty() || !participation.holdsUntilCommit()) {
      return Mono.just(reusable);
    }
    return acquire(missing, withRemainingWait())
        .map(
            acquired -> {
              reusable.add(acquired);
              return reusable;
            });
  }

  /** Acquiring again with the lock's owner token adds a fencing token or a minimum hold. */
  private boolean needsMoreThan(TransactionLock held, Set<String> missing) {
    boolean hasFencingToken = missing.isEmpty() && held.lock().fencingToken().isPresent();
    return (isShared() || !held.isShared())
        && ((options.fenced() && !hasFencingToken) || !options.holdAtLeast().isZero());
  }

  /** The map is safe: it runs even for a lock that arrives after a cancellation. */
  private Mono<TransactionLock> acquire(Collection<String> keys, LockOptions how) {
    return call.locker()
        .acquire(keys, how.finishOnCancel(true))
        .map(lock -> transaction.adopt(call, lock));
  }

  private LockOptions withRemainingWait() {
    return options.waitAtMost(remainingWait());
  }

  private Duration remainingWait() {
    Duration remaining = options.waitAtMost().minus(waited());
    return remaining.isNegative() ? Duration.ZERO : remaining;
  }

  private Duration waited() {
    return Duration.ofNanos(System.nanoTime() - startedAt);
  }

  LockNotAcquiredException notAcquired(@Nullable Duration retryAfter) {
    return new LockNotAcquiredException(new TreeSet<>(call.keys()), 0, waited(), retryAfter);
  }

  // Relations to the other calls of the transaction

  boolean mustWaitFor(TransactionCall running) {
    if (!call.reentrantLocker().equals(running.call.reentrantLocker())
        || !needsAny(running.call.keys())
        || isNestedIn(running)) {
      return false;
    }
    // A second reader waits only to reuse the first one's lock. Its own could queue behind a
    // writer that is waiting for this transaction.
    return !(isShared() && running.isShared())
        || (running.locks == null && !options.waitAtMost().isZero());
  }

  boolean needsAny(Collection<String> keys) {
    return call.keys().stream().anyMatch(keys::contains);
  }

  private boolean isShared() {
    return options.permits() > 1;
  }

  private boolean isNestedIn(TransactionCall other) {
    return enclosing != null && (enclosing.equals(other) || enclosing.isNestedIn(other));
  }

  private boolean isUsedByEnclosingCall(TransactionLock held) {
    List<TransactionLock> used = enclosing == null ? null : enclosing.locks;
    return enclosing != null
        && ((used != null && used.contains(held)) || enclosing.isUsedByEnclosingCall(held));
  }
}
