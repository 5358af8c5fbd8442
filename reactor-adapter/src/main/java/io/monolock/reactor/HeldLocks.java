// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.ReactiveLocker;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * The locks of the scopes that enclose a subscription, stored only in its Reactor context.
 * Immutable: each scope gives its body a copy with its own lock added.
 */
final class HeldLocks {

  private static final HeldLocks NONE = new HeldLocks(List.of());

  /**
   * The lock of a scope, with the locker that granted it, because a locker for another Redis may
   * hold the same key.
   */
  private record ScopeLock(ReactiveLocker locker, Lock lock) {}

  private final List<ScopeLock> innermostFirst;

  private HeldLocks(List<ScopeLock> innermostFirst) {
    this.innermostFirst = innermostFirst;
  }

  static HeldLocks of(ContextView context) {
    return context.<HeldLocks>getOrEmpty(HeldLocks.class).orElse(NONE);
  }

  /** Adds the lock of a scope to the context of its body. */
  static Function<Context, Context> with(ReactiveLocker locker, Lock lock) {
    return context -> context.put(HeldLocks.class, of(context).plus(locker, lock));
  }

  private HeldLocks plus(ReactiveLocker locker, Lock lock) {
    Stream<ScopeLock> newest = Stream.of(new ScopeLock(locker, lock));
    return new HeldLocks(Stream.concat(newest, innermostFirst.stream()).toList());
  }

  Optional<Lock> innermost() {
    return innermostFirst.stream().map(ScopeLock::lock).findFirst();
  }

  /** Returns the innermost valid lock on a key, or else the innermost invalid one. */
  Optional<Lock> on(String key) {
    return locksOn(key).filter(Lock::isValid).findFirst().or(() -> locksOn(key).findFirst());
  }

  private Stream<Lock> locksOn(String key) {
    return innermostFirst.stream().map(ScopeLock::lock).filter(lock -> lock.keys().contains(key));
  }

  /** Returns how many scopes in a row, from the innermost, have acquired no key of their own. */
  long reentries() {
    return innermostFirst.stream()
        .takeWhile(scope -> NestedLock.reentersAll(scope.lock) && scope.lock.isValid())
        .count();
  }

  /** Returns a locker's innermost valid lock on a key. */
  @SuppressWarnings("ReferenceEquality") // lockers are compared by identity
  Optional<Lock> validOn(String key, ReactiveLocker locker) {
    return innermostFirst.stream()
        .filter(scope -> scope.locker == locker && scope.lock.keys().contains(key))
        .map(ScopeLock::lock)
        .filter(Lock::isValid)
        .findFirst();
  }
}
