// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The locks of one physical transaction. They are released once the transaction has completed and
 * none of its calls is running. Thread-safe, because a reactive transaction has concurrent calls.
 */
final class TransactionLocks {

  /** Lockers may use different stores, so a key alone does not identify a lock. */
  private record LockerKey(ReentrantLocker locker, String key) {}

  private static final Logger LOG = LoggerFactory.getLogger(TransactionLocks.class);

  private final CallGate gate = new CallGate();
  private final List<TransactionLock> locks = new ArrayList<>(); // guarded by this
  private final Map<LockerKey, TransactionLock> latestByKey = new HashMap<>(); // guarded by this
  private volatile @Nullable LockException veto;
  private volatile boolean completed;

  CallGate gate() {
    return gate;
  }

  boolean isCompleted() {
    return completed;
  }

  /** Takes ownership of a lock that was acquired for a call. */
  TransactionLock adopt(LockedCall call, Lock lock) {
    var held = new TransactionLock(lock, call.options());
    synchronized (this) {
      locks.add(held);
      lock.keys().forEach(key -> latestByKey.put(new LockerKey(call.reentrantLocker(), key), held));
    }
    releaseInBackgroundIfUnused();
    return held;
  }

  /** Returns the valid locks on any of a call's keys. */
  List<TransactionLock> locksFor(LockedCall call) {
    List<TransactionLock> found;
    synchronized (this) {
      found =
          call.keys().stream()
              .flatMap(
                  key ->
                      Stream.ofNullable(
                          latestByKey.get(new LockerKey(call.reentrantLocker(), key))))
              .distinct()
              .toList();
    }
    return found.stream().filter(TransactionLock::isHeld).toList();
  }

  /** Fails if a call outside this transaction would wait for it while it is suspended. */
  void requireNoDeadlockWith(LockedCall call) {
    // These two have a defined result inside a running call: reentering, or a skip.
    boolean mayNest = call.locker() instanceof ReentrantLocker || call.method().mayBeSkipped();
    for (TransactionLock held : locksFor(call)) {
      boolean compatible = held.isShared() && call.options().permits() > 1;
      boolean skipped = call.method().mayBeSkipped() && !held.remainingMinimumHold().isNegative();
      if (!compatible && !skipped && !(mayNest && gate.isInUse(held, null))) {
        throw new IllegalStateException(
            call.method()
                + ": a suspended transaction of the caller holds the lock on "
                + LockKeys.shown(held.lock().keys())
                + " until it completes. Run this method in that transaction, or set"
                + " holdUntilCommit = false on the method that took the lock.");
      }
    }
  }

  /** Prevents the commit because a call lost a lock that the transaction does not own. */
  void veto(LockException loss) {
    veto = loss;
  }

  /** Fails if the transaction must not commit. */
  Mono<Void> verify() {
    LockException loss = veto;
    return loss != null
        ? Mono.error(loss)
        : Flux.fromIterable(snapshot()).concatMap(TransactionLock::verify).onErrorStop().then();
  }

  /** Reports that the transaction is about to end, so that a retry waits for its locks. */
  void onRollingBack() {
    if (gate.isIdle()) {
      snapshot().forEach(TransactionLock::announceRelease);
    }
  }

  /** Releases the locks of a transaction that seems to have ended unnoticed. It cannot commit. */
  void abandon() {
    Set<String> keys = new TreeSet<>();
    snapshot().forEach(held -> keys.addAll(held.lock().keys()));
    if (!keys.isEmpty()) {
      veto(new LockLostException(keys, LockLostException.Reason.EXPIRED));
      LOG.warn(
          "Releasing the locks on {}, because their reactive transaction has not completed since"
              + " it was suspended. It was probably cancelled. If it is still running, it cannot"
              + " commit; raise the TTL.",
          LockKeys.shown(keys));
      complete().subscribe(null, neverFails -> {});
    }
  }

  Duration longestTtl() {
    return snapshot().stream()
        .map(TransactionLock::ttl)
        .max(Comparator.naturalOrder())
        .orElse(Duration.ZERO);
  }

  /** Records the end of the transaction, and returns the release of its locks. Never fails. */
  Mono<Void> complete() {
    completed = true;
    return releaseIfUnused();
  }

  void onCallEnded(TransactionCall call) {
    gate.leave(call);
    releaseInBackgroundIfUnused();
  }

  private void releaseInBackgroundIfUnused() {
    if (completed) {
      releaseIfUnused().subscribe(null, neverFails -> {});
    }
  }

  private Mono<Void> releaseIfUnused() {
    return gate.isIdle()
        ? Mono.when(snapshot().stream().map(TransactionLock::release).toList())
        : Mono.empty();
  }

  private synchronized List<TransactionLock> snapshot() {
    return List.copyOf(locks);
  }
}
