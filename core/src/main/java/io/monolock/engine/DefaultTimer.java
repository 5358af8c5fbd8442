// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.internal.Threads;
import java.util.concurrent.atomic.AtomicLong;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/** Creates the timer of a locker whose builder was given none. */
final class DefaultTimer {

  private static final AtomicLong THREADS = new AtomicLong();

  private DefaultTimer() {}

  static Scheduler create() {
    Threads threads = Threads.ofCaller();
    return Schedulers.newSingle(
        task -> threads.newNonBlockingThread("monolock-timer-" + THREADS.incrementAndGet(), task));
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
}
