// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.aop;

import io.monolock.Lock;
import io.monolock.LockLostException;
import io.monolock.LockMode;
import io.monolock.LockOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;

/** A lock that a transaction owns. It is refreshed until it is released. */
final class TransactionLock {

  private final Lock lock;
  private final LockOptions options;
  private final long grantedAt = System.nanoTime();
  private final Sinks.Empty<Void> ending = Sinks.empty();
  private final Sinks.Empty<Void> ended = Sinks.empty();

  /** Completes after the release, and fails if the lock is lost or its locker closes first. */
  private final CompletableFuture<?> outcome;

  TransactionLock(Lock lock, LockOptions options) {
    this.lock = lock;
    this.options = options;
    this.outcome = lock.releaseAfter(ending.asMono(), ended.asMono()).toFuture();
  }

  Lock lock() {
    return lock;
  }

  Duration ttl() {
    return options.ttl();
  }

  boolean isHeld() {
    return !outcome.isDone() && lock.isValid();
  }

  boolean isShared() {
    return lock.mode() != LockMode.EXCLUSIVE;
  }

  /** Returns what is left of {@code holdAtLeast}, which may be negative. */
  Duration remainingMinimumHold() {
    return options.holdAtLeast().minusNanos(System.nanoTime() - grantedAt);
  }

  /** Fails if the lock was lost. A release on purpose, as for an upgrade, is not a loss. */
  Mono<Void> verify() {
    return isHeld()
        ? Mono.empty()
        : end()
            .onErrorComplete(
                error ->
                    error instanceof LockLostException loss
                        && loss.reason() == LockLostException.Reason.RELEASED);
  }

  /** Makes the locker's single attempts wait for the release. */
  void announceRelease() {
    ending.tryEmitEmpty();
  }

  /** Releases the lock, and waits at most one second for the store. Never fails. */
  Mono<Void> release() {
    return end().onErrorComplete();
  }

  private Mono<Void> end() {
    return Mono.defer(
        () -> {
          ended.tryEmitEmpty();
          ending.tryEmitEmpty();
          return Mono.fromFuture(outcome, true).then();
        });
  }
}
