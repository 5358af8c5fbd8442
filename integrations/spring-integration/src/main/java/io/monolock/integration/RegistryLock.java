// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import io.monolock.LockException;
import java.util.ConcurrentModificationException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.springframework.dao.CannotAcquireLockException;

/** Adapts a thread-owned lock to the conventions in {@link MonolockLockRegistry}. */
// Forwards lock and unlock separately, so pairing them is up to the caller.
@SuppressWarnings("LockNotBeforeTry")
final class RegistryLock implements Lock {

  private final Lock lock;
  private final String key;
  private final HandledLosses losses;

  RegistryLock(Lock lock, String key, HandledLosses losses) {
    this.lock = lock;
    this.key = key;
    this.losses = losses;
  }

  @Override
  public void lock() {
    try {
      lock.lock();
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    try {
      lock.lockInterruptibly();
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
  }

  @Override
  public boolean tryLock() {
    try {
      return afterAttempt(lock.tryLock());
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    try {
      return afterAttempt(lock.tryLock(time, unit));
    } catch (LockException e) {
      throw cannotAcquire(e);
    }
  }

  /**
   * An owner's attempt fails only after a loss. The leader initiator then tries again without
   * unlocking, so the lost lock is unlocked here.
   */
  private boolean afterAttempt(boolean acquired) {
    boolean mayBeOwner = !acquired;
    for (int holds = 1; mayBeOwner; holds++) {
      try {
        lock.unlock();
      } catch (IllegalMonitorStateException notOwner) {
        mayBeOwner = false;
      } catch (LockException e) {
        losses.record(key, holds, e);
      }
    }
    return acquired;
  }

  @Override
  public void unlock() {
    try {
      lock.unlock();
    } catch (IllegalMonitorStateException e) {
      LockException loss = losses.takeUnlock(key);
      if (loss != null) {
        throw lost(loss);
      }
      throw new IllegalStateException(e.getMessage(), e);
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
  public String toString() {
    return lock.toString();
  }
}
