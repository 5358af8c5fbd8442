// SPDX-License-Identifier: Apache-2.0
package io.monolock.integration;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * The thread of this process that is between {@code lock} and {@code unlock} of a key. As in {@code
 * RedisLockRegistry}, other threads wait for it even after the key has been lost or has expired,
 * unless a failed {@code tryLock} has reported the loss to that thread.
 *
 * <p>A thread enters only once it has the distributed lock, and exits before releasing it. Without
 * a loss, all waiting therefore happens in the locker.
 */
final class LocalOwner {

  private static final long LIVENESS_INTERVAL = TimeUnit.SECONDS.toNanos(1);

  /** Bounds the memory for leases that are left to expire, as the original's cache does. */
  static final int CAPACITY = 100_000;

  /** In the order of entry. Guarded by the class. */
  private static final Map<Lock, LocalOwner> ALL = new LinkedHashMap<>();

  private final Thread thread = Thread.currentThread();
  private final CountDownLatch left = new CountDownLatch(1);
  private long entries;

  private LocalOwner() {}

  /** Enters and returns null, or returns the other thread that has yet to unlock. */
  static synchronized @Nullable LocalOwner tryEnter(Lock lock) {
    LocalOwner owner = ALL.computeIfAbsent(lock, free -> new LocalOwner());
    if (ALL.size() > CAPACITY) {
      var oldest = ALL.entrySet().iterator().next();
      oldest.getValue().leave(oldest.getKey());
    }
    if (owner.isCurrent()) {
      owner.entries++;
      return null;
    }
    if (owner.thread.isAlive()) {
      return owner;
    }
    owner.leave(lock);
    return tryEnter(lock);
  }

  /** Undoes one entry of the calling thread, if it has any. */
  static synchronized void exit(Lock lock) {
    LocalOwner owner = ALL.get(lock);
    if (owner != null && owner.isCurrent() && --owner.entries == 0) {
      owner.leave(lock);
    }
  }

  /** Undoes all entries of the calling thread. */
  static synchronized void exitAll(Lock lock) {
    LocalOwner owner = ALL.get(lock);
    if (owner != null && owner.isCurrent()) {
      owner.leave(lock);
    }
  }

  /** Returns whether the thread has left or died in time. */
  boolean awaitExit(long nanos) throws InterruptedException {
    for (long rest = nanos; rest > 0; rest -= LIVENESS_INTERVAL) {
      if (left.await(Math.min(rest, LIVENESS_INTERVAL), TimeUnit.NANOSECONDS)
          || !thread.isAlive()) {
        return true;
      }
    }
    return false;
  }

  private boolean isCurrent() {
    return thread.equals(Thread.currentThread());
  }

  private void leave(Lock lock) {
    ALL.remove(lock, this);
    left.countDown();
  }
}
