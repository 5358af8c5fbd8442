// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import io.monolock.Lock;
import io.monolock.LockException;
import io.monolock.LockLostException;
import io.monolock.LockOptions;
import io.monolock.LockerClosedException;
import io.monolock.ReactiveLocker;
import io.monolock.internal.adapter.GrantedLock;
import io.monolock.reactor.CurrentLock;
import io.monolock.reactor.ReentrantLocker;
import io.monolock.reactor.internal.ManualScope;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import reactor.util.context.ContextView;

/**
 * A held lock that is refreshed in the background until it is closed.
 *
 * <pre>{@code
 * try (BlockingLock lock = blocking.acquire("export")) {
 *   for (String row : rows) {
 *     lock.ensureHeld();
 *     write(row);
 *   }
 * }
 * }</pre>
 *
 * <p>A handle that is never closed holds its keys until {@link LockOptions#maxHold} has passed.
 * Instances are thread-safe, and any thread that may block can close them.
 */
public final class BlockingLock implements AutoCloseable {

  /** The locks of the bodies that a thread is running, innermost first. */
  private static final ThreadLocal<@Nullable Frame> BODIES = new ThreadLocal<>();

  private static final ThreadLocal<Interrupter> INTERRUPTER =
      ThreadLocal.withInitial(Interrupter::new);

  private record Frame(BlockingLock lock, @Nullable Frame outer) {}

  private final Lock lock;
  private final Interrupter.Trigger interrupter;
  private final ManualScope scope;
  private final AtomicBoolean closed = new AtomicBoolean();

  /** The thread that runs the lock's body, which alone can clear its interrupt. */
  private volatile @Nullable Thread bodyThread;

  BlockingLock(ReactiveLocker locker, Lock lock, ContextView caller, boolean interruptOnLoss) {
    this.lock = lock;
    this.interrupter =
        (interruptOnLoss ? INTERRUPTER.get() : new Interrupter()).newTrigger(interruptOnLoss);
    this.scope =
        ManualScope.open(lock, CurrentLock.with(locker, lock), caller, interrupter::onLoss);
  }

  /**
   * Returns the lock of the innermost {@code withLock} or {@code tryWithLock} body, or plain
   * {@code @Locked} method, that the calling thread is running. Handles from {@code acquire} are
   * not bound to a thread and do not count.
   *
   * @return the lock, which may have been lost, or empty outside a body
   */
  public static Optional<BlockingLock> current() {
    return Optional.ofNullable(BODIES.get()).map(Frame::lock);
  }

  /**
   * Checks the {@linkplain #current current} lock and those of all enclosing bodies, for example
   * before a commit. Locks that their body released early are ignored.
   *
   * @throws LockLostException if one of the locks was lost
   * @throws LockerClosedException if a closing locker gave up one of the locks
   */
  public static void ensureNoneLost() {
    for (Frame frame = BODIES.get(); frame != null; frame = frame.outer()) {
      if (!frame.lock().isValid()) {
        frame.lock().endScope();
      }
    }
  }

  /**
   * Suspends or resumes the {@linkplain BlockingLocker#interruptOnLoss interrupts} of the bodies
   * that the calling thread is running, around code that must not be interrupted. Suspending clears
   * an interrupt that a loss has caused. Resuming interrupts the thread if a lock is lost.
   *
   * @param allowed {@code false} to suspend them until they are resumed or the body ends
   */
  public static void allowInterrupts(boolean allowed) {
    for (Frame frame = BODIES.get(); frame != null; frame = frame.outer()) {
      if (allowed && !frame.lock().closed.get()) {
        frame.lock().interrupter.arm();
      } else {
        frame.lock().interrupter.disarm();
      }
    }
  }

  /**
   * Returns the locked keys.
   *
   * @return an immutable, sorted set
   */
  public Set<String> keys() {
    return lock.keys();
  }

  /**
   * Returns the {@linkplain Lock#fencingToken() fencing token}.
   *
   * @return the token, present if the lock is {@linkplain LockOptions#fenced fenced}
   */
  public OptionalLong fencingToken() {
    return lock.fencingToken();
  }

  /**
   * Returns how long the lock remains valid without another refresh.
   *
   * @return the time until the local deadline, or zero if the lock was lost or released
   */
  public Duration remaining() {
    return lock.remaining();
  }

  /**
   * Checks locally whether the lock is still held. A key that was deleted from the store is noticed
   * at the next refresh.
   *
   * @return {@code false} once the lock was lost or released
   */
  public boolean isValid() {
    return scope.isHeld();
  }

  /**
   * Throws unless the lock {@linkplain #isValid is valid}. Call it between the steps of a long job.
   *
   * @throws LockLostException if the lock was lost or released
   * @throws LockerClosedException if the locker was closed and its {@code closeTimeout} has passed
   */
  public void ensureHeld() {
    if (!isValid()) {
      endScope();
      throw new LockLostException(keys(), LockLostException.Reason.RELEASED);
    }
  }

  /**
   * Returns the underlying handle, for operations such as {@link Lock#extend(Duration)}.
   *
   * @return the reactive handle of this lock
   */
  public Lock reactive() {
    return lock;
  }

  /**
   * Returns the Reactor context that nests reactive work in this lock. Pass it to {@code
   * contextWrite} to make the lock visible to {@link CurrentLock} and {@link ReentrantLocker}.
   *
   * @return a context with this lock and those of the enclosing bodies
   */
  public ContextView context() {
    return scope.context();
  }

  /**
   * Releases the lock, even if the thread is interrupted. A release that fails or takes longer than
   * one second continues in the background and is not reported here. Further calls do nothing.
   *
   * @throws LockLostException if the lock was lost or the release finds a key gone, so that part of
   *     the work may have been unprotected
   * @throws LockerClosedException if a closing locker had already given up the lock
   * @throws IllegalStateException on a non-blocking thread; the lock is still released in the
   *     background
   */
  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      if (bodyThread == null || Thread.currentThread().equals(bodyThread)) {
        interrupter.disarm();
      }
      if (bodyThread == null && lock instanceof GrantedLock granted) {
        granted.reportReleaseCall();
      }
      endScope();
    }
  }

  /** Closes the lock without waiting for the release or reporting a loss. */
  void closeInBackground() {
    if (closed.compareAndSet(false, true)) {
      interrupter.disarm();
      scope.close().subscribe(null, loggedByLocker -> {});
    }
  }

  /** Runs the body with this lock as the current one, and then releases the lock. */
  <T extends @Nullable Object, E extends Throwable> T runAndRelease(BlockingLocker.Body<T, E> body)
      throws E {
    T value;
    Frame outer = BODIES.get();
    bodyThread = Thread.currentThread();
    try {
      BODIES.set(new Frame(this, outer));
      ensureHeld();
      value = body.run(this);
    } catch (Throwable failure) {
      closeAfter(failure);
      throw failure;
    } finally {
      BODIES.set(outer);
      interrupter.disarm();
    }
    close();
    endScope(); // reports a loss even if the body called close() and caught the exception
    return value;
  }

  /** The body's failure takes precedence over a loss, unless the loss interrupted the body. */
  private void closeAfter(Throwable failure) {
    try {
      close();
    } catch (LockException loss) {
      if (interrupter.hasInterrupted() && !(failure instanceof Error)) {
        loss.addSuppressed(failure);
        throw loss;
      }
      failure.addSuppressed(loss);
    }
  }

  /**
   * Throws a new exception on each call: it carries the caller's stack trace, and
   * try-with-resources cannot add an exception to itself as suppressed.
   */
  private void endScope() {
    Awaiter<Void> outcome = Awaiter.subscribeTo(scope.close());
    Awaiter.requireBlockingThread(keys());
    try {
      outcome.awaitUninterruptibly();
    } catch (LockLostException e) {
      throw e.copy();
    } catch (LockerClosedException e) {
      throw new LockerClosedException(e.keys());
    }
  }

  @Override
  public String toString() {
    return lock.toString();
  }
}
