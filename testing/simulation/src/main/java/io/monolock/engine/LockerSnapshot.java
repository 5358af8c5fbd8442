// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.ReactiveLocker;
import io.monolock.engine.queue.WaitQueues;
import io.monolock.engine.runtime.EngineContext;
import java.util.random.RandomGenerator;

/** What a locker still has, for the simulation, which looks at nothing else inside. */
public final class LockerSnapshot {

  private final EngineContext engine;
  private final WaitQueues queues;

  /**
   * Of this locker, which draws from the given random numbers from now on.
   *
   * @param locker as the library builds it
   */
  public LockerSnapshot(ReactiveLocker locker, RandomGenerator random) {
    this.engine = ((StoreLocker) locker).engine();
    this.queues = ((StoreLocker) locker).queues();
    engine.lock().run(() -> engine.useRandom(random));
  }

  /** How many lines there are. */
  public int lines() {
    return engine.lock().call(queues::size);
  }

  /** How many leases are not settled yet. */
  public int leases() {
    return queues.leases().size();
  }

  /** How many tasks lie in its timer. */
  public int tasks() {
    return engine.lock().call(engine.timers()::size);
  }
}
