// SPDX-License-Identifier: Apache-2.0
package io.monolock.blocking;

import java.util.concurrent.atomic.AtomicReference;

/** Interrupts the thread that created it at most once, and never after {@link #disarm} returns. */
final class Interrupter {

  private enum State {
    ARMED,
    INTERRUPTING,
    INTERRUPTED,
    DISARMED
  }

  private final Thread thread = Thread.currentThread();
  private final AtomicReference<State> state;

  Interrupter(boolean armed) {
    state = new AtomicReference<>(armed ? State.ARMED : State.DISARMED);
  }

  /** Does nothing if another interrupt is pending, because disarming would then clear that one. */
  void interrupt() {
    if (!thread.isInterrupted() && state.compareAndSet(State.ARMED, State.INTERRUPTING)) {
      try {
        thread.interrupt();
      } finally {
        state.set(State.INTERRUPTED);
      }
    }
  }

  /**
   * Clears an interrupt that was sent from here, so that it cannot reach the thread's next task.
   */
  void disarm() {
    state.compareAndSet(State.ARMED, State.DISARMED);
    while (state.get() == State.INTERRUPTING) {
      Thread.onSpinWait(); // a mutex would make the locker's non-blocking thread wait instead
    }
    if (hasInterrupted() && thread.equals(Thread.currentThread())) {
      Thread.interrupted();
    }
  }

  boolean hasInterrupted() {
    return state.get() == State.INTERRUPTED;
  }
}
