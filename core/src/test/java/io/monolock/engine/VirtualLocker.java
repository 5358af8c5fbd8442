// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine;

import io.monolock.ReactiveLocker;
import io.monolock.store.InVirtualTime;
import java.time.Duration;
import java.util.function.UnaryOperator;
import org.reactivestreams.Publisher;

/** A test fixture: a locker in virtual time, with a scripted store and a recording observer. */
public final class VirtualLocker extends InVirtualTime {

  public final ScriptedStore store = new ScriptedStore(memory);
  public final RecordingObserver observed = new RecordingObserver();
  public final ReactiveLocker locker;

  public VirtualLocker() {
    this(builder -> builder);
  }

  public VirtualLocker(UnaryOperator<ReactiveLocker.Builder> settings) {
    locker = settings.apply(builder(store).observer(observed)).build();
  }

  /** Subscribes, runs all due tasks, and returns the single emitted value. */
  public <T> T get(Publisher<T> publisher) {
    SignalProbe<T> probe = run(publisher);
    return probe.value();
  }

  /** Returns the number of wait queues in the locker. */
  int queueCount() {
    return ((StoreLocker) locker).queues().size();
  }

  /** Advances time by one hour, and returns whether no task was scheduled meanwhile. */
  public boolean isIdle() {
    long before = time.getScheduledTaskCount();
    advanceTime(Duration.ofHours(1));
    return time.getScheduledTaskCount() == before;
  }
}
