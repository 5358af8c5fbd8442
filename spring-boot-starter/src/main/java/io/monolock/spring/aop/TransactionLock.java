// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockMode;
import io.monolock.ReactiveLocker;
import io.monolock.reactor.ManualScope;
import java.time.Duration;
import reactor.core.publisher.Mono;
import reactor.util.context.Context;

/** A lock that a transaction owns. It is refreshed until it is released. */
final class TransactionLock {

  private final Lock lock;
  private final ManualScope scope;
  private final Duration holdAtLeast;
  private final long grantedAt = System.nanoTime();

  TransactionLock(ReactiveLocker locker, Lock lock, Duration holdAtLeast) {
    this.lock = lock;
    this.scope = ManualScope.open(locker, lock, Context.empty(), () -> {});
    this.holdAtLeast = holdAtLeast;
  }

  Lock lock() {
    return lock;
  }

  boolean isHeld() {
    return scope.isHeld();
  }

  boolean isShared() {
    return lock.mode() != LockMode.EXCLUSIVE;
  }

  /** Returns what is left of {@code holdAtLeast}, which may be negative. */
  Duration remainingMinimumHold() {
    return holdAtLeast.minusNanos(System.nanoTime() - grantedAt);
  }

  /** Fails if the lock was lost. A release on purpose, as for an upgrade, is not a loss. */
  Mono<Void> verify() {
    return isHeld()
        ? Mono.empty()
        : scope
            .close()
            .onErrorComplete(
                error ->
                    error instanceof LockLostException loss
                        && loss.reason() == LockLostException.Reason.RELEASED);
  }

  /** Releases the lock, and waits at most one second for the store. Never fails. */
  Mono<Void> release() {
    return scope.close().onErrorComplete();
  }
}
