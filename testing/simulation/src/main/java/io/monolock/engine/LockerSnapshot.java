// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.ReactiveLocker;
import io.monolock.engine.queue.WaitQueues;
import io.monolock.engine.runtime.EngineContext;
import java.util.random.RandomGenerator;

/** Exposes the only internal state of a locker that the simulation reads. */
public final class LockerSnapshot {

  private final EngineContext engine;
  private final WaitQueues queues;

  /**
   * Attaches to a locker and replaces its random number generator.
   *
   * @param locker a locker created by the library's builder
   */
  public LockerSnapshot(ReactiveLocker locker, RandomGenerator random) {
    this.engine = ((StoreLocker) locker).engine();
    this.queues = ((StoreLocker) locker).queues();
    engine.lock().run(() -> engine.useRandom(random));
  }

  /** Returns the number of wait queues. */
  public int waitQueues() {
    return engine.lock().call(queues::size);
  }

  /** Returns the number of leases that are not settled yet. */
  public int leases() {
    return queues.leases().size();
  }

  /** Returns the number of pending timer tasks. */
  public int timerTasks() {
    return engine.lock().call(engine.timers()::size);
  }
}
