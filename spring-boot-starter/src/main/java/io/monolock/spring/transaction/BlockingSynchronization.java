// SPDX-License-Identifier: Apache-2.0
package io.monolock.spring.transaction;

import static io.monolock.spring.transaction.SuspendedTransactions.KEY;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Ties locks to the blocking transaction of the current thread. */
final class BlockingSynchronization implements TransactionSynchronization {

  /** The resource key of the current transaction's locks, until it begins to complete. */
  private static final Object CURRENT = BlockingSynchronization.class;

  private final TransactionLocks locks =
      new TransactionLocks(
          TransactionSynchronizationManager.getCurrentTransactionName(),
          TransactionSynchronizationManager.isCurrentTransactionReadOnly());

  private final TransactionSynchronization afterCacheWrites = new AfterCacheWrites();
  private final TransactionWarnings warnings;

  /** Whether the transaction has committed, and keeps its locks only for a cache's write. */
  private boolean awaitsCacheWrite;

  private boolean hasLateCacheWrite;

  private BlockingSynchronization(TransactionWarnings warnings) {
    this.warnings = warnings;
  }

  /** Returns the locks of the current transaction, or null if there is none or it has ended. */
  static @Nullable TransactionLocks existingLocks() {
    return locksOr(() -> null);
  }

  private static @Nullable TransactionLocks locksOr(Supplier<@Nullable TransactionLocks> ifNone) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()) {
      return null;
    }
    // Spring copies and sorts all synchronizations for each search.
    if (TransactionSynchronizationManager.getResource(CURRENT) instanceof TransactionLocks bound) {
      return bound;
    }
    for (TransactionSynchronization each :
        TransactionSynchronizationManager.getSynchronizations()) {
      if (each instanceof BlockingSynchronization own) {
        own.stopAwaitingCacheWrite();
        return own.locks.isCompleted() ? null : own.locks;
      }
    }
    return ifNone.get();
  }

  private static TransactionLocks register(TransactionWarnings warnings) {
    BlockingSynchronization created = new BlockingSynchronization(warnings);
    TransactionSynchronizationManager.registerSynchronization(created);
    created.bind();
    return created.locks;
  }

  static CallerTransactions ofThread(TransactionWarnings warnings) {
    return new CallerTransactions(
        locksOr(() -> register(warnings)),
        SuspendedTransactions.toList(TransactionSynchronizationManager.getResource(KEY)));
  }

  private void bind() {
    if (!locks.isCompleted()) {
      TransactionSynchronizationManager.bindResource(CURRENT, locks);
    }
  }

  private void unbind() {
    if (locks.equals(TransactionSynchronizationManager.getResource(CURRENT))) {
      TransactionSynchronizationManager.unbindResource(CURRENT);
    }
  }

  /** First, because callbacks after the commit may need the same keys in a new transaction. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public void suspend() {
    stopAwaitingCacheWrite();
    unbind();
    Object earlier = TransactionSynchronizationManager.unbindResourceIfPossible(KEY);
    TransactionSynchronizationManager.bindResource(KEY, SuspendedTransactions.push(locks, earlier));
  }

  @Override
  public void resume() {
    bind();
    Object earlier =
        SuspendedTransactions.pop(TransactionSynchronizationManager.unbindResourceIfPossible(KEY));
    if (earlier != null) {
      TransactionSynchronizationManager.bindResource(KEY, earlier);
    }
  }

  @Override
  public void beforeCommit(boolean readOnly) {
    BlockingSteps.await(locks.verify());
  }

  @Override
  public void beforeCompletion() {
    unbind();
    locks.directLocks().warnIfReleased();
    if (locks.holdsAnyKey()) {
      int lastWrite = CacheWrites.lastIndexIn(callbacks());
      if (lastWrite >= 0) {
        registerAt(lastWrite + 1, afterCacheWrites);
      }
    }
  }

  /** Releases the locks, unless a cache has yet to write. */
  @Override
  public void afterCommit() {
    unbind();
    List<TransactionSynchronization> callbacks = locks.holdsAnyKey() ? callbacks() : List.of();
    int lastWrite = CacheWrites.lastIndexIn(callbacks);
    awaitsCacheWrite = lastWrite >= 0;
    // A JPA listener can add a write during the commit. The release then waits for the completion.
    hasLateCacheWrite = lastWrite > callbacks.indexOf(afterCacheWrites);
    if (awaitsCacheWrite) {
      registerAt(0, this); // Ahead of event listeners that have the same order.
    } else {
      release();
    }
  }

  @Override
  public void afterCompletion(int status) {
    unbind();
    release();
  }

  /** A callback that takes a lock or starts a transaction may need the keys. */
  private void stopAwaitingCacheWrite() {
    if (awaitsCacheWrite) {
      warnings.releasedBeforeCacheWrite(locks);
      release();
    }
  }

  private void release() {
    awaitsCacheWrite = false;
    BlockingSteps.await(locks.completeAndAwaitReleases());
  }

  private static List<TransactionSynchronization> callbacks() {
    return TransactionSynchronizationManager.getSynchronizations();
  }

  /** Spring calls the callbacks of one order as they were registered, and can only append one. */
  private static void registerAt(int index, TransactionSynchronization callback) {
    List<TransactionSynchronization> callbacks = new ArrayList<>(callbacks());
    callbacks.remove(callback);
    callbacks.add(index, callback);
    TransactionSynchronizationManager.clearSynchronization();
    TransactionSynchronizationManager.initSynchronization();
    callbacks.forEach(TransactionSynchronizationManager::registerSynchronization);
  }

  /** Lets the callbacks that follow the last cache write find the keys free. */
  private final class AfterCacheWrites implements TransactionSynchronization {
    @Override
    public void afterCommit() {
      if (!hasLateCacheWrite) {
        release();
      }
    }
  }
}
