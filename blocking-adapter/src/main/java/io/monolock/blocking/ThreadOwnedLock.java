// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockNotAcquiredException;
import io.monolock.LockOptions;
import io.monolock.LockStoreException;
import io.monolock.internal.Text;
import io.monolock.store.LockKeys;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/**
 * A stateless view of a key in one mode; see {@link BlockingLocker#asLock(String, LockOptions)}.
 */
final class ThreadOwnedLock implements Lock {

  private static final Duration LONGEST_WAIT = Duration.ofDays(365);
  private static final Duration OVERLOAD_PAUSE = Duration.ofMillis(100);

  /** The read lock and the write lock of one key. */
  record Pair(Lock readLock, Lock writeLock) implements ReadWriteLock {}

  private interface Acquisition {
    boolean run() throws InterruptedException;
  }

  private final BlockingLocker locker;
  private final ThreadHolds.Key key;
  private final LockOptions options;

  ThreadOwnedLock(BlockingLocker locker, String key, LockOptions options) {
    this.key = new ThreadHolds.Key(locker.reactive(), LockKeys.of(key).asList().get(0));
    if (options.token().isPresent()) {
      throw new IllegalArgumentException(
          "A thread-owned lock on "
              + shownKey()
              + " cannot have a caller-supplied token, because all threads would share it. Remove the token option.");
    }
    this.locker = locker;
    // The default spec never gives up, so that only the method decides how long to wait.
    this.options = options.retry(LockOptions.of(options.ttl()).retry());
  }

  @Override
  public void lock() {
    Awaiter.subscribeTo(beforeReentry(this::renewOrCheck)).awaitUninterruptibly();
    if (!reenterOrFail()) {
      locker.beforeUnlimitedWait(key.name(), options.waitAtMost(LONGEST_WAIT));
      while (!uninterruptibly(this::acquireOrPause)) {
        // Waits again.
      }
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    throwIfInterrupted();
    awaitInterruptibly(beforeReentry(this::renewOrCheck));
    if (!reenterOrFail()) {
      locker.beforeUnlimitedWait(key.name(), options.waitAtMost(LONGEST_WAIT));
      while (!acquireOrPause()) {
        // Waits again.
      }
    }
  }

  /** The caller has no time limit, so it also outlasts an overloaded locker. */
  private boolean acquireOrPause() throws InterruptedException {
    try {
      return acquire(options.waitAtMost(LONGEST_WAIT));
    } catch (LockStoreException e) {
      if (!e.isLimitExceeded()) {
        throw e;
      }
      awaitInterruptibly(Mono.delay(OVERLOAD_PAUSE).then());
      return false;
    }
  }

  @Override
  public boolean tryLock() {
    Awaiter.subscribeTo(beforeReentry(hold -> hold.check(options.waitForStore())))
        .awaitUninterruptibly();
    ThreadHold hold = holdToReenter();
    return hold == null
        ? uninterruptibly(() -> acquire(options.waitAtMost(Duration.ZERO)))
        : tryReenter(hold);
  }

  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    throwIfInterrupted();
    Duration limit =
        Duration.ofNanos(Math.max(0, Math.min(unit.toNanos(time), LONGEST_WAIT.toNanos())));
    Duration forStore = Collections.max(List.of(limit, replyTime(), options.waitForStore()));
    awaitInterruptibly(
        beforeReentry(
            hold ->
                options.autoRefresh()
                    ? hold.check(options.waitForStore()).take(forStore)
                    : hold.renew(options)));
    ThreadHold hold = holdToReenter();
    return hold == null ? acquireWithin(limit) : tryReenter(hold);
  }

  /** The limit is for a busy key. A free key is acquired even if the store takes longer. */
  private boolean acquireWithin(Duration limit) throws InterruptedException {
    try {
      return acquire(options.waitAtMost(limit));
    } catch (LockStoreException e) {
      Duration rest = Collections.max(List.of(options.waitForStore().minus(limit), Duration.ZERO));
      boolean wasCutShort = limit.compareTo(replyTime()) < 0 || !rest.isZero();
      if (limit.isZero() || !e.isTransient() || !wasCutShort) {
        throw e;
      }
      return acquire(options.waitAtMost(Duration.ZERO).waitForStore(rest));
    }
  }

  @Override
  public void unlock() {
    ThreadHold hold = ThreadHolds.find(key);
    if (hold == null || !hold.isEnteredIn(options)) {
      LockException loss = ThreadHolds.takeLoss(key);
      throw loss != null ? loss : notOwner();
    }
    if (hold.exit(options)) {
      ThreadHolds.remove(key);
      hold.confirmAndClose();
    }
  }

  private IllegalMonitorStateException notOwner() {
    return new IllegalMonitorStateException(
        "The thread "
            + Thread.currentThread().getName()
            + " does not hold the lock on "
            + shownKey()
            + ". Unlock on the thread that locked, or use BlockingLocker.acquire.");
  }

  /** See {@link BlockingLocker#isHeldByCurrentThread}. */
  boolean isHeldByCurrentThread() {
    ThreadHold hold = ThreadHolds.find(key);
    if (hold == null || !hold.isEnteredIn(options)) {
      return false;
    }
    // After an exception the caller would not unlock, and the lock would still be refreshed.
    var unused = hold.confirm();
    boolean held = hold.isValid();
    if (!held) {
      ThreadHolds.giveUp(key);
    }
    return held;
  }

  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("A distributed lock has no conditions");
  }

  private String shownKey() {
    return Text.shown(List.of(key.name()));
  }

  /** Returns how long a healthy store may take, based on the configured command timeout. */
  private Duration replyTime() {
    return locker.reactive().commandTimeout().dividedBy(2);
  }

  private static void awaitInterruptibly(Mono<Void> call) throws InterruptedException {
    var unused = Awaiter.subscribeTo(call).awaitInterruptibly(none -> {});
  }

  /** Makes a store call if the thread is about to reenter its hold. */
  private Mono<Void> beforeReentry(Function<ThreadHold, Mono<Void>> call) {
    ThreadHold hold = ThreadHolds.find(key);
    return hold != null && hold.covers(options) && hold.isValid() ? call.apply(hold) : Mono.empty();
  }

  private Mono<Void> renewOrCheck(ThreadHold hold) {
    return options.autoRefresh()
        ? hold.read(options.waitForStore()).onErrorComplete(LockException.class)
        : hold.renew(options);
  }

  /**
   * An ended fixed lease may never be unlocked. It fails only this call, and only if its key was
   * taken.
   */
  private @Nullable ThreadHold holdToReenter() {
    ThreadHold hold = ThreadHolds.find(key);
    if (hold != null && hold.isEndedFixedLease()) {
      boolean wasTaken =
          ThreadHolds.giveUp(key) instanceof LockLostException loss
              && loss.reason() == LockLostException.Reason.TAKEN;
      return wasTaken ? hold : null;
    }
    return hold;
  }

  private boolean tryReenter(ThreadHold hold) {
    boolean mayEnter = hold.covers(options) && hold.isValid();
    if (mayEnter) {
      hold.enter(options);
    }
    return mayEnter;
  }

  /** Returns false if the thread has no hold. Throws where waiting could never succeed. */
  private boolean reenterOrFail() {
    ThreadHold hold = holdToReenter();
    if (hold == null) {
      return false;
    }
    if (!hold.covers(options)) {
      throw new IllegalStateException(
          "This thread holds a read lock or a permit on "
              + shownKey()
              + " and would wait for itself. Unlock that first.");
    }
    hold.ensureValid();
    hold.enter(options);
    return true;
  }

  private static boolean uninterruptibly(Acquisition acquisition) {
    boolean interrupted = false;
    try {
      while (true) {
        try {
          return acquisition.run();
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

  private boolean acquire(LockOptions request) throws InterruptedException {
    try {
      ThreadHolds.add(key, new ThreadHold(locker.acquire(key.name(), request), options));
      return true;
    } catch (LockNotAcquiredException busy) {
      return false;
    } catch (LockInterruptedException e) {
      throwIfInterrupted();
      throw e;
    }
  }

  private void throwIfInterrupted() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("Interrupted while waiting for the lock on " + shownKey());
    }
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof ThreadOwnedLock view
        && key.equals(view.key)
        && options.permits() == view.options.permits();
  }

  @Override
  public int hashCode() {
    return 31 * key.hashCode() + options.permits();
  }

  @Override
  public String toString() {
    return "ThreadOwnedLock" + shownKey();
  }
}
