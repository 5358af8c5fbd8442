// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import io.monolock.internal.adapter.GrantedLock;
import io.monolock.reactor.ReentrantLocker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/**
 * The keys that a transaction holds with one owner token. They are refreshed until neither their
 * {@link State} nor a running call keeps them. Thread-safe; the locker is called outside the
 * monitor.
 */
final class TransactionLock {

  /** A lock only moves down this list, so events that race have the same result in any order. */
  enum State {
    /** Ends with its calls, because the transaction is read-only. */
    UNTIL_CALLS_END,
    /** Lasts until the commit as a precaution: no method has said that it protects data. */
    LENDABLE,
    /** Protects the transaction's data until the commit. */
    UNTIL_COMMIT,
    /** Ends with its calls, because the transaction has completed. */
    COMPLETED,
    RELEASED
  }

  /** One acquisition. Its outcome fails if the lock is lost or its locker closes. */
  private record Grant(Lock lock, LockOptions options, long time, CompletableFuture<?> outcome) {

    boolean isHeld() {
      return !outcome.isDone() && lock.isValid();
    }

    Duration remainderOf(Duration sinceGrant) {
      return sinceGrant.minusNanos(System.nanoTime() - time);
    }

    Duration remainingMinimumHold() {
      return lock instanceof GrantedLock granted
          ? granted.remainingMinimumHold()
          : remainderOf(options.holdAtLeast());
    }
  }

  private final ReentrantLocker locker;

  /** Whether {@code maxHold} and a fixed lease limit each call instead of the whole lock. */
  private final boolean limitsEachCall;

  /** A later grant adds a fencing token or a minimum hold. */
  private final Queue<Grant> grants = new ConcurrentLinkedQueue<>();

  private final Map<String, Grant> latestByKey = new ConcurrentHashMap<>();

  /** The grants that have the limit of a running call. */
  private final Queue<Grant> limited = new ConcurrentLinkedQueue<>();

  private final Sinks.Empty<Void> releaseAnnounced = Sinks.empty();
  private final Sinks.Empty<Void> releaseAllowed = Sinks.empty();

  // Guarded by this.
  private State state = State.UNTIL_CALLS_END;
  private final List<TransactionCall> users = new ArrayList<>();
  private CompletableFuture<?> releaseBarrier = CompletableFuture.completedFuture(null);
  private CompletableFuture<?> cancelledWork = releaseBarrier;

  /** Creates a lock whose first user is the call that has acquired it. */
  TransactionLock(TransactionCall call, Lock lock) {
    this.locker = call.request().reentrantLocker();
    this.limitsEachCall = call.participation().limitsOnlyItself();
    users.add(call);
    addGrant(lock, call.request().options());
  }

  void addGrant(Lock lock, LockOptions options) {
    Mono<Void> scope = lock.releaseAfter(releaseAnnounced.asMono(), releaseAllowed.asMono());
    Grant grant = new Grant(lock, options, System.nanoTime(), scope.toFuture());
    grants.add(grant);
    limited.add(grant);
    lock.keys().forEach(key -> latestByKey.put(key, grant));
  }

  // Events

  /**
   * Adds a user. Returns false if the lock has been released.
   *
   * @param withOwnLimit whether the call's {@code maxHold} or fixed lease applies to a lendable
   *     lock
   */
  boolean join(TransactionCall call, boolean withOwnLimit) {
    boolean wasIdleAndLendable;
    synchronized (this) {
      if (state == State.RELEASED) {
        return false;
      }
      wasIdleAndLendable = isIdleAndLendable();
      users.add(call);
    }
    if (wasIdleAndLendable && withOwnLimit) {
      LockOptions options = call.request().options();
      Duration limit =
          options.autoRefresh()
              ? longer(options.maxHold(), LockOptions.forScope(options).initialTtl())
              : options.ttl();
      for (Grant grant : latestGrantsOf(call.request().keys())) {
        grant.lock().refreshFor(limit);
        limited.add(grant);
      }
    }
    return true;
  }

  /** Keeps the lock for at least as long as one of its users needs it. */
  synchronized void retainFor(Participation user) {
    if (user.retention() != null) {
      advanceTo(user.retention());
    } else if (user.transactional() && state == State.LENDABLE) {
      advanceTo(State.UNTIL_COMMIT);
    }
  }

  /** Keeps the lock for a cache write that a read-only transaction defers. */
  void keepUntilCommit() {
    advanceTo(State.LENDABLE);
  }

  /** Removes a user. */
  void leave(TransactionCall call) {
    boolean startsToWaitForCommit;
    synchronized (this) {
      users.remove(call);
      startsToWaitForCommit = users.isEmpty() && lastsUntilCommit();
    }
    if (startsToWaitForCommit && limitsEachCall) {
      for (Grant grant = limited.poll(); grant != null; grant = limited.poll()) {
        grant.lock().refreshFor(limitForCommit(grant));
      }
    }
    releaseIf(() -> !lastsUntilCommit());
  }

  private Duration limitForCommit(Grant grant) {
    return longer(locker.defaults().maxHold(), grant.remainderOf(grant.options().maxHold()));
  }

  void onTransactionCompleted() {
    advanceTo(State.COMPLETED);
    releaseIfIdle();
  }

  /** Returns whether this call has started the release. */
  boolean releaseIfIdle() {
    return releaseIf(() -> true);
  }

  private boolean releaseIf(BooleanSupplier condition) {
    CompletableFuture<?> barrier;
    synchronized (this) {
      if (state == State.RELEASED || !users.isEmpty() || !condition.getAsBoolean()) {
        return false;
      }
      advanceTo(State.RELEASED);
      barrier = releaseBarrier;
    }
    var unused = barrier.thenRun(releaseAllowed::tryEmitEmpty);
    announceRelease();
    return true;
  }

  /** Postpones any later release until the commits have ended. */
  synchronized void releaseOnlyAfter(CompletableFuture<?> commits) {
    releaseBarrier = CompletableFuture.allOf(releaseBarrier, commits);
  }

  /** Postpones any later release until cancelled work has ended, without delaying its caller. */
  synchronized void outlast(CompletableFuture<?> work) {
    cancelledWork = CompletableFuture.allOf(cancelledWork, work);
    releaseOnlyAfter(work);
  }

  /** Makes the locker's single attempts wait for the release. */
  void announceRelease() {
    releaseAnnounced.tryEmitEmpty();
  }

  private synchronized void advanceTo(State next) {
    if (next.compareTo(state) > 0) {
      state = next;
    }
  }

  // Outcomes

  /** Waits for a release that has started, but at most one second for the store. Never fails. */
  synchronized Mono<Void> awaitRelease() {
    return isReleased() && cancelledWork.isDone()
        ? Mono.whenDelayError(grants.stream().map(TransactionLock::outcomeOf).toList())
            .onErrorComplete()
        : Mono.empty();
  }

  /** Fails if one of the locks has been released, and its keys turned out to be gone. */
  static Mono<Void> reportLossAtRelease(Collection<TransactionLock> locks) {
    return Flux.fromIterable(locks)
        .filter(TransactionLock::isReleased)
        .concatMapIterable(held -> held.grants)
        .filter(grant -> grant.outcome().isDone())
        .concatMap(
            grant ->
                outcomeOf(grant)
                    .onErrorComplete(
                        error ->
                            !(error instanceof LockLostException loss
                                && loss.reason() == LockLostException.Reason.TAKEN)))
        .onErrorStop()
        .then();
  }

  /** Fails if the commit needs this lock and it was lost. A release on purpose is not a loss. */
  Mono<Void> verify() {
    if (!lastsUntilCommit()) {
      return Mono.empty();
    }
    // An invalid handle's keepAlive signals the reason at once.
    return Flux.fromIterable(grants)
        .filter(grant -> !grant.isHeld())
        .concatMap(
            grant ->
                outcomeOf(grant)
                    .or(grant.lock().keepAlive())
                    .onErrorComplete(
                        error ->
                            error instanceof LockLostException loss
                                && loss.reason() == LockLostException.Reason.RELEASED))
        .then();
  }

  private static Mono<Void> outcomeOf(Grant grant) {
    return Mono.fromFuture(grant.outcome(), true).then();
  }

  // Queries

  synchronized boolean isReleased() {
    return state == State.RELEASED;
  }

  synchronized boolean lastsUntilCommit() {
    return state == State.LENDABLE || state == State.UNTIL_COMMIT;
  }

  private synchronized boolean isIdleAndLendable() {
    return state == State.LENDABLE && users.isEmpty();
  }

  synchronized boolean isUsedBy(Predicate<TransactionCall> call) {
    return users.stream().anyMatch(call);
  }

  /** Returns whether only the transaction keeps this lock, and it offers all that is asked for. */
  boolean canBeLentTo(LockRequest request) {
    return isIdleAndLendable()
        && !lacksSomethingFor(request)
        && request.options().token().isEmpty()
        && remainingMinimumHold(request.keys()).isZero();
  }

  /** Returns whether a request needs a fencing token or a minimum hold that takes another grant. */
  boolean lacksSomethingFor(LockRequest request) {
    return !request.options().holdAtLeast().isZero()
        || (request.options().fenced() && !hasFencingTokenFor(request.keys()));
  }

  private boolean hasFencingTokenFor(Collection<String> keys) {
    List<Lock> handles = handlesFor(keys);
    return handles.size() == 1
        && handles.get(0).keys().containsAll(keys)
        && handles.get(0).fencingToken().isPresent();
  }

  boolean holds(String key) {
    Grant grant = latestByKey.get(key);
    return grant != null && !isReleased() && grant.isHeld();
  }

  /** Returns the latest handle of each key that belongs to this lock. */
  List<Lock> handlesFor(Collection<String> keys) {
    return latestGrantsOf(keys).stream().map(Grant::lock).toList();
  }

  /** Returns what is left of {@code holdAtLeast} for any of the keys, or zero. */
  Duration remainingMinimumHold(Collection<String> keys) {
    return latestGrantsOf(keys).stream()
        .map(Grant::remainingMinimumHold)
        .reduce(Duration.ZERO, TransactionLock::longer);
  }

  private List<Grant> latestGrantsOf(Collection<String> keys) {
    return keys.stream().map(latestByKey::get).filter(Objects::nonNull).distinct().toList();
  }

  ReentrantLocker locker() {
    return locker;
  }

  List<String> keys() {
    return latestByKey.keySet().stream().sorted().toList();
  }

  Duration ttl() {
    return grants.stream()
        .map(grant -> grant.options().ttl())
        .reduce(Duration.ZERO, TransactionLock::longer);
  }

  boolean isShared() {
    return grants.element().lock().mode() != LockMode.EXCLUSIVE;
  }

  static Duration longer(Duration one, Duration other) {
    return one.compareTo(other) >= 0 ? one : other;
  }
}
