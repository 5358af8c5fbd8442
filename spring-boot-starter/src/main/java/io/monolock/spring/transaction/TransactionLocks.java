// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.internal.Text;
import io.monolock.reactor.ReentrantLocker;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The locks of one physical transaction. Thread-safe, because a reactive transaction has concurrent
 * calls.
 */
final class TransactionLocks {

  /** Lockers may use different stores, so a key alone does not identify a lock. */
  private record LockerKey(ReentrantLocker locker, String key) {}

  private final @Nullable String name;
  private final boolean readOnly;
  private final CallGate gate = new CallGate();
  private final DirectLocks directLocks = new DirectLocks();

  // Guarded by this.
  private final Set<TransactionLock> locks = new LinkedHashSet<>();
  private final Set<TransactionLock> borrowed = new LinkedHashSet<>();
  private final Map<LockerKey, TransactionLock> latestByKey = new HashMap<>();
  private boolean hasManyCacheWrites;

  private volatile @Nullable LockException veto;
  private volatile boolean completed;

  TransactionLocks(@Nullable String name, boolean readOnly) {
    this.name = name;
    this.readOnly = readOnly;
  }

  /** Returns a stand-in for a call that joins no transaction. Nothing is ever added to it. */
  static TransactionLocks none() {
    return new TransactionLocks(null, true);
  }

  @Nullable String name() {
    return name;
  }

  String shownName() {
    return name == null ? "(unnamed)" : Text.escaped(name);
  }

  boolean isReadOnly() {
    return readOnly;
  }

  boolean isCompleted() {
    return completed;
  }

  CallGate gate() {
    return gate;
  }

  DirectLocks directLocks() {
    return directLocks;
  }

  synchronized boolean hasManyCacheWrites() {
    return hasManyCacheWrites;
  }

  synchronized void onManyCacheWrites() {
    hasManyCacheWrites = true;
  }

  /** Takes ownership of a lock, or of further keys of one. */
  void add(TransactionLock held, Collection<String> keys) {
    synchronized (this) {
      locks.add(held);
      keys.forEach(key -> latestByKey.put(new LockerKey(held.locker(), key), held));
    }
    if (completed) {
      held.onTransactionCompleted();
    }
  }

  /** Makes the commit depend on a lock of a suspended transaction. */
  synchronized void addBorrowed(TransactionLock held) {
    borrowed.add(held);
  }

  /** Keeps a long read-only transaction from accumulating locks that have ended. */
  synchronized void removeIfReleased(TransactionLock held) {
    if (held.isReleased() && locks.remove(held)) {
      held.keys().forEach(key -> latestByKey.remove(new LockerKey(held.locker(), key), held));
    }
  }

  /** Returns the valid locks on any of the requested keys. */
  List<TransactionLock> locksFor(LockRequest request) {
    Set<TransactionLock> found = new LinkedHashSet<>();
    for (String key : request.keys()) {
      TransactionLock held = latest(new LockerKey(request.reentrantLocker(), key));
      if (held != null && held.holds(key)) {
        found.add(held);
      }
    }
    return List.copyOf(found);
  }

  private synchronized @Nullable TransactionLock latest(LockerKey key) {
    return latestByKey.get(key);
  }

  Set<String> heldKeys() {
    Set<String> keys = new TreeSet<>();
    snapshot().forEach(held -> held.keys().stream().filter(held::holds).forEach(keys::add));
    return keys;
  }

  boolean holdsAnyKey() {
    return snapshot().stream().anyMatch(held -> held.keys().stream().anyMatch(held::holds));
  }

  Duration longestTtl() {
    return snapshot().stream()
        .map(TransactionLock::ttl)
        .reduce(Duration.ZERO, TransactionLock::longer);
  }

  /** Prevents the commit because a call lost a lock that the transaction does not own. */
  void veto(LockException loss) {
    veto = loss;
  }

  /** Fails if the transaction must not commit. */
  synchronized Mono<Void> verify() {
    if (veto != null) {
      return Mono.error(veto);
    }
    if (completed && !latestByKey.isEmpty()) {
      // The transaction was wrongly believed to have ended.
      Set<String> keys = new TreeSet<>();
      latestByKey.keySet().forEach(each -> keys.add(each.key()));
      return Mono.error(new LockLostException(keys, LockLostException.Reason.EXPIRED));
    }
    return Flux.fromIterable(Stream.concat(locks.stream(), borrowed.stream()).toList())
        .concatMap(TransactionLock::verify)
        .onErrorStop()
        .then(directLocks.verify(shownName()));
  }

  /** Reports that the transaction is about to end, so that a retry waits for its locks. */
  void onRollingBack() {
    if (gate.isIdle()) {
      snapshot().forEach(TransactionLock::announceRelease);
    }
  }

  void releaseOnlyAfter(CompletableFuture<?> commits) {
    snapshot().forEach(held -> held.releaseOnlyAfter(commits));
  }

  /** Releases the locks that no call is using. The others follow when their calls end. */
  void complete() {
    completed = true;
    snapshot().forEach(TransactionLock::onTransactionCompleted);
  }

  /** Completes the transaction and waits for the releases that this starts. Never fails. */
  Mono<Void> completeAndAwaitReleases() {
    complete();
    return Mono.when(snapshot().stream().map(TransactionLock::awaitRelease).toList());
  }

  /** Fails if the releases after the commit have found a key gone. */
  Mono<Void> reportLossAtRelease() {
    return Mono.defer(() -> TransactionLock.reportLossAtRelease(snapshot()));
  }

  private synchronized List<TransactionLock> snapshot() {
    return List.copyOf(locks);
  }
}
