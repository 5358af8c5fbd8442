// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Interrupts one thread for the losses of its locks.
 *
 * <p>The locks share the thread's single interrupt status, so each loss is recorded as state.
 * Closing a lost lock clears the interrupt, so that it cannot reach the thread's next task, and
 * sets it again if another open lock is lost.
 */
final class Interrupter {

  private enum State {
    ARMED,
    INTERRUPTING,
    LOST,
    DISARMED
  }

  private final Thread thread = Thread.currentThread();
  private final AtomicInteger openLosses = new AtomicInteger();

  /**
   * Whether this class caused the last interrupt. The application's interrupts are never cleared.
   */
  private final AtomicBoolean sent = new AtomicBoolean();

  /** Returns the trigger for one lock. A disabled one does nothing. */
  Trigger newTrigger(boolean enabled) {
    return new Trigger(enabled);
  }

  private void interrupt() {
    if (!thread.isInterrupted()) {
      sent.set(true);
      thread.interrupt();
    }
  }

  /** Returns whether this class had interrupted the thread. */
  private boolean onLostLockClosed() {
    boolean wasLast = openLosses.decrementAndGet() == 0;
    if (!thread.equals(Thread.currentThread())) {
      return wasLast ? sent.getAndSet(false) : sent.get();
    }
    boolean wasSent = sent.getAndSet(false);
    if (wasSent) {
      Thread.interrupted();
    }
    if (openLosses.get() > 0) {
      interrupt();
    }
    return wasSent;
  }

  /** Interrupts for the loss of one lock, but not between {@link #disarm} and {@link #arm}. */
  final class Trigger {

    private final boolean enabled;
    private final AtomicReference<State> state = new AtomicReference<>(State.DISARMED);
    private volatile boolean lost;
    private volatile boolean interrupted;

    private Trigger(boolean enabled) {
      this.enabled = enabled;
      arm();
    }

    /** Allows the interrupt, and sends it if the lock is already lost. */
    void arm() {
      if (enabled && state.compareAndSet(State.DISARMED, State.ARMED) && lost) {
        onLoss();
      }
    }

    void onLoss() {
      lost = true;
      if (state.compareAndSet(State.ARMED, State.INTERRUPTING)) {
        try {
          openLosses.incrementAndGet();
          interrupt();
        } finally {
          state.set(State.LOST);
        }
      }
    }

    void disarm() {
      state.compareAndSet(State.ARMED, State.DISARMED);
      while (state.get() == State.INTERRUPTING) {
        Thread.onSpinWait(); // a mutex would make the locker's non-blocking thread wait instead
      }
      if (state.compareAndSet(State.LOST, State.DISARMED) && onLostLockClosed()) {
        interrupted = true;
      }
    }

    /** Returns, after {@link #disarm}, whether the lock was lost and its thread interrupted. */
    boolean hasInterrupted() {
      return interrupted;
    }
  }
}
