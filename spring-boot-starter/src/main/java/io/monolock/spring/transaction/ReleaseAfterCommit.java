// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Releases the locks of a blocking transaction after the last of its {@link CacheWrites}, or ahead
 * of all callbacks if there is no write. Confined to the transaction's thread.
 *
 * <p>The callbacks keep their order, because an eviction may depend on an earlier callback that
 * updates the cached source. Such a callback runs under the lock, and is reported if it is slow or
 * fails, as it does when it waits for another holder.
 */
final class ReleaseAfterCommit {

  private static final Duration SLOW_CALLBACK = Duration.ofSeconds(1);

  private final TransactionSynchronization owner;
  private final TransactionLocks locks;
  private final TransactionWarnings warnings;

  /** The checkpoints that remain ahead of the last write. */
  private final Queue<Checkpoint> ahead = new ArrayDeque<>();

  /** Whether the transaction has committed, and keeps its locks only for a cache's write. */
  private boolean awaitsCacheWrite;

  private long callbackStartedAt;

  /** Takes the registered synchronization that reports the transaction's events. */
  ReleaseAfterCommit(
      TransactionSynchronization owner, TransactionLocks locks, TransactionWarnings warnings) {
    this.owner = owner;
    this.locks = locks;
    this.warnings = warnings;
  }

  /**
   * Adds a checkpoint after each later callback. That cannot wait until the writes are known,
   * because a JPA listener can add a write during the commit.
   */
  void beforeCompletion() {
    if (locks.holdsAnyKey()) {
      List<TransactionSynchronization> callbacks = new ArrayList<>();
      boolean followsOwner = false;
      for (TransactionSynchronization callback : callbacks()) {
        callbacks.add(callback);
        if (followsOwner) {
          callbacks.add(new Checkpoint(callback));
        }
        followsOwner |= owner.equals(callback);
      }
      callbacks.add(new LossReport());
      CacheWrites.replaceCallbacks(callbacks);
    }
  }

  void afterCommit() {
    List<TransactionSynchronization> callbacks =
        new ArrayList<>(locks.holdsAnyKey() ? callbacks() : List.of());
    int lastWrite = CacheWrites.lastIndexIn(callbacks);
    if (lastWrite < 0) {
      release();
      return;
    }
    for (TransactionSynchronization callback : callbacks.subList(0, lastWrite)) {
      if (callback instanceof Checkpoint checkpoint) {
        ahead.add(checkpoint);
      }
    }
    // A release at the completion must precede event listeners that have the same order.
    callbacks.remove(owner);
    callbacks.add(0, owner);
    CacheWrites.replaceCallbacks(callbacks);
    awaitsCacheWrite = true;
    callbackStartedAt = System.nanoTime();
  }

  /** Spring skips the remaining checkpoints when a callback fails. */
  void afterCompletion() {
    if (awaitsCacheWrite && !ahead.isEmpty()) {
      ahead.element().report("failed");
    }
    release();
  }

  /** A callback that takes a lock or starts a transaction may need the keys. */
  void stopAwaitingCacheWrite() {
    if (awaitsCacheWrite) {
      warnings.releasedBeforeCacheWrite(locks);
      release();
    }
  }

  private void release() {
    awaitsCacheWrite = false;
    BlockingSteps.await(locks.completeAndAwaitReleases());
  }

  private Duration timeInCallback() {
    return Duration.ofNanos(System.nanoTime() - callbackStartedAt);
  }

  private static List<TransactionSynchronization> callbacks() {
    return TransactionSynchronizationManager.getSynchronizations();
  }

  /** Runs last, because Spring skips the callbacks that follow a failure. */
  private final class LossReport implements TransactionSynchronization {
    @Override
    public void afterCommit() {
      BlockingSteps.await(locks.reportLossAtRelease());
    }
  }

  /** Runs when the preceding callback has returned. */
  private final class Checkpoint implements TransactionSynchronization {
    private final TransactionSynchronization callback;

    Checkpoint(TransactionSynchronization callback) {
      this.callback = callback;
    }

    @Override
    public int getOrder() {
      return callback.getOrder();
    }

    @Override
    public void afterCommit() {
      if (!awaitsCacheWrite) {
        return;
      }
      if (ahead.poll() == null) {
        release();
      } else if (timeInCallback().compareTo(SLOW_CALLBACK) >= 0) {
        report("returned");
      }
      callbackStartedAt = System.nanoTime();
    }

    void report(String outcome) {
      if (!CacheWrites.isWrite(callback)) {
        warnings.callbackDelayedRelease(locks, callback.getClass(), outcome, timeInCallback());
      }
    }
  }
}
