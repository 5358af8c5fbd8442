// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import java.util.concurrent.atomic.AtomicLong;
import reactor.core.scheduler.NonBlocking;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Creates the timer of a locker whose builder was given none. */
final class DefaultTimer {

  private static final AtomicLong THREADS = new AtomicLong();

  private DefaultTimer() {}

  static Scheduler create() {
    return Schedulers.newSingle(TimerThread::new);
  }

  /**
   * Returns whether others use a scheduler from {@link #create} too: the factory of virtual time
   * gives the test's clock to everyone. The second scheduler that reveals this starts no thread.
   */
  static boolean isShared(Scheduler timer) {
    Scheduler second = create();
    if (second.equals(timer)) {
      return true;
    }
    second.dispose();
    return false;
  }

  /** Reactor's own thread would inherit the thread-locals of the first caller. */
  private static final class TimerThread extends Thread implements NonBlocking {
    TimerThread(Runnable work) {
      super(
          null,
          work,
          "monolock-timer-" + THREADS.incrementAndGet(),
          0,
          /* inheritThreadLocals= */ false);
      setDaemon(true);
    }
  }
}
