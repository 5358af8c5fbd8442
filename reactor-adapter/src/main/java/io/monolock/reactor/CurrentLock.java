// SPDX-License-Identifier: Apache-2.0
package io.monolock.reactor;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockMode;
import io.monolock.ReactiveLocker;
import io.monolock.internal.Text;
import io.monolock.store.LockKeys;
import java.util.Optional;
import java.util.function.Function;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * Finds the locks of the enclosing scopes in the Reactor context, so that they need not be passed
 * as parameters.
 *
 * <pre>{@code
 * Mono<Void> debit = CurrentLock.require("account:1").then(write);
 * }</pre>
 *
 * <p>{@link LockOperators}, {@link ReentrantLocker}, {@link Leadership}, the Kotlin adapter and
 * {@code @Locked} add their locks to the context. A plain {@link ReactiveLocker} does not, and a
 * separate subscription does not inherit the context.
 */
public final class CurrentLock {

  private CurrentLock() {}

  /**
   * Emits the lock of the innermost scope on the subscribing thread.
   *
   * @return the lock, which may have been lost, or empty outside a scope
   */
  public static Mono<Lock> get() {
    return Mono.deferContextual(context -> Mono.justOrEmpty(HeldLocks.of(context).innermost()));
  }

  /**
   * Verifies that an enclosing scope holds a key exclusively.
   *
   * <p>The result fails with {@link IllegalStateException} if no scope locks the key exclusively,
   * and with {@link LockLostException} if the lock was lost or released. The lock is emitted on the
   * subscribing thread, and a loss on the locker's {@code publishOn} scheduler.
   *
   * @param key the key that must be held
   * @return the innermost lock on the key, never empty
   * @throws IllegalArgumentException if the key is invalid
   */
  public static Mono<Lock> require(String key) {
    return requireShared(key)
        .filter(lock -> NestedLock.holder(lock, key).mode() == LockMode.EXCLUSIVE)
        .switchIfEmpty(Mono.error(() -> onlyShared(key)));
  }

  /**
   * Verifies that an enclosing scope holds a key, like {@link #require}, but also accepts a shared
   * lock or a permit.
   *
   * @param key the key that must be held
   * @return the innermost lock on the key, never empty
   * @throws IllegalArgumentException if the key is invalid
   */
  public static Mono<Lock> requireShared(String key) {
    LockKeys.of(key); // throws
    return Mono.deferContextual(
        context ->
            HeldLocks.of(context)
                .on(key)
                .map(CurrentLock::validOrLost)
                .orElseGet(() -> Mono.error(() -> notHeld(key))));
  }

  private static IllegalStateException onlyShared(String key) {
    return new IllegalStateException(
        "The enclosing scope only shares "
            + Text.escaped(key)
            + ". Lock it without shared or permits, or use requireShared.");
  }

  /**
   * Returns the lock of the innermost scope in a context.
   *
   * @param context a subscriber's context
   * @return the lock, which may have been lost, or empty outside a scope
   */
  public static Optional<Lock> of(ContextView context) {
    return HeldLocks.of(context).innermost();
  }

  /**
   * Returns the lock on a key among the scopes in a context.
   *
   * @param context a subscriber's context
   * @param key the key to look for
   * @return the lock, which may have been lost, or empty if no scope has the key
   */
  public static Optional<Lock> of(ContextView context, String key) {
    return HeldLocks.of(context).on(key);
  }

  /**
   * Makes a manually managed lock visible to this class and to {@link ReentrantLocker}: {@code
   * body.contextWrite(CurrentLock.with(locker, lock))}. The caller must still refresh the lock, and
   * release it after the body has ended.
   *
   * @param locker the locker that granted the lock
   * @param lock the lock that protects the body
   * @return a function that adds the lock to a context as the innermost one
   */
  public static Function<Context, Context> with(ReactiveLocker locker, Lock lock) {
    return HeldLocks.with(ReentrantLocker.unwrapped(locker), lock);
  }

  private static Mono<Lock> validOrLost(Lock lock) {
    return lock.isValid() ? Mono.just(lock) : lock.keepAlive();
  }

  private static IllegalStateException notHeld(String key) {
    return new IllegalStateException(
        "The caller does not hold "
            + Text.escaped(key)
            + ". Lock it through LockOperators, ReentrantLocker, Leadership or @Locked, and subscribe"
            + " with the Reactor context of that scope.");
  }
}
