// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.LockException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.blocking.BlockingLocker;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.CannotAcquireLockException;
import org.springframework.dao.DataAccessResourceFailureException;
import reactor.core.scheduler.Schedulers;

/** Adapts a thread-owned lock to the conventions in {@link MonolockLockRegistry}. */
// Forwards lock and unlock separately, so pairing them is up to the caller.
@SuppressWarnings("LockNotBeforeTry")
class RegistryLock implements Lock {

  private final BlockingLocker locker;
  private final String key;
  private final LockOptions options;
  private final Lock lock;

  RegistryLock(BlockingLocker locker, String key, LockOptions options) {
    this.locker = locker;
    this.key = key;
    this.options = options;
    this.lock = locker.asLock(key, options);
  }

  /** Returns a view of the same lock whose lease is not refreshed. */
  final Lock withFixedLease(Duration ttl) {
    return new RegistryLock(locker, key, options.ttl(ttl).autoRefresh(false));
  }

  @Override
  public void lock() {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          lockInterruptibly();
          return;
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    try {
      lock.lockInterruptibly();
      for (LocalOwner other = enterOrUnlock(); other != null; other = enterOrUnlock()) {
        var unused = other.awaitExit(Long.MAX_VALUE);
        lock.lockInterruptibly();
      }
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
  }

  @Override
  public boolean tryLock() {
    try {
      return tryLock(0, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    long end = now() + Math.max(0, unit.toNanos(time)); // The differences survive an overflow.
    try {
      while (lock.tryLock(end - now(), TimeUnit.NANOSECONDS)) {
        LocalOwner other = enterOrUnlock();
        if (other == null || !other.awaitExit(end - now())) {
          return other == null;
        }
      }
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
    // An owner's attempt fails only after a loss. The leader initiator then tries again without
    // unlocking, which it may once the loss has been queried.
    if (!locker.isHeldByCurrentThread(lock)) {
      LocalOwner.exitAll(lock);
    }
    return false;
  }

  /** Gives the key back while a thread that has lost it still works, and returns that thread. */
  private @Nullable LocalOwner enterOrUnlock() {
    LocalOwner other = LocalOwner.tryEnter(lock);
    if (other != null) {
      lock.unlock();
    }
    return other;
  }

  private static long now() {
    return Schedulers.parallel().now(TimeUnit.NANOSECONDS);
  }

  @Override
  public void unlock() {
    LocalOwner.exit(lock);
    try {
      lock.unlock();
    } catch (IllegalMonitorStateException e) {
      throw new IllegalStateException(e.getMessage(), e);
    } catch (LockStoreException e) {
      throw new DataAccessResourceFailureException(e.getMessage(), e);
    } catch (LockException e) {
      throw lost(e);
    }
  }

  @Override
  public Condition newCondition() {
    return lock.newCondition();
  }

  private static CannotAcquireLockException cannotAcquire(LockException cause) {
    return new CannotAcquireLockException(cause.getMessage(), cause);
  }

  private static ConcurrentModificationException lost(LockException cause) {
    return new ConcurrentModificationException(cause.getMessage(), cause);
  }

  @Override
  public final boolean equals(@Nullable Object other) {
    return other instanceof RegistryLock that && lock.equals(that.lock);
  }

  @Override
  public final int hashCode() {
    return lock.hashCode();
  }

  @Override
  public String toString() {
    return lock.toString();
  }
}
