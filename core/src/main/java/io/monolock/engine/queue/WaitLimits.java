// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.queue;

import io.monolock.LockStoreException;
import io.monolock.store.LockKeys;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Bounds the memory that pending calls can occupy in one locker. */
public final class WaitLimits {

  /** Each priority leaves a tenth of the limit to the next one. */
  enum Priority {
    /** Queues behind other calls for its keys. */
    LOW(2),
    /** Is the first call for its keys, so a hot key does not keep it out. */
    NORMAL(1),
    /** Is a single attempt, or comes from the body of a held lock. */
    HIGH(0);

    private final int reservedTenths;

    Priority(int reservedTenths) {
      this.reservedTenths = reservedTenths;
    }
  }

  private static final int MAX_QUEUED_REFUSALS = 4_096;

  /** One in this many is queued anyway, which frees a thread whose caller retries at once. */
  private static final int MAX_DIRECT_REFUSALS = 64;

  private final int maxWaiters;
  private final int maxKeySets;
  private final AtomicInteger queuedRefusals = new AtomicInteger();
  private final AtomicInteger excessRefusals = new AtomicInteger();
  private int calls;
  private int highPriorityCalls;
  private int keySets;

  public WaitLimits(int maxWaiters, int maxKeySets) {
    this.maxWaiters = maxWaiters;
    this.maxKeySets = maxKeySets;
  }

  /** Counts a pending call and returns null, or returns the error if there is no room for it. */
  @Nullable LockStoreException tryAddCall(LockKeys keys, Priority priority) {
    boolean isHigh = priority == Priority.HIGH;
    // A limit below ten has no tenth to reserve.
    if (calls >= maxWaiters - maxWaiters / 10 * priority.reservedTenths
        && !(isHigh && highPriorityCalls == 0)) {
      return LockStoreException.limitExceeded(keys.asSet(), "maxWaiters", maxWaiters);
    }
    calls++;
    highPriorityCalls += isHigh ? 1 : 0;
    return null;
  }

  void removeCall(Priority priority) {
    calls--;
    highPriorityCalls -= priority == Priority.HIGH ? 1 : 0;
  }

  /** Counts an awaited key set and returns null, or returns the error if there is no room. */
  @Nullable LockStoreException tryAddKeySet(LockKeys keys) {
    if (keySets >= maxKeySets) {
      return LockStoreException.limitExceeded(keys.asSet(), "maxAwaitedKeySets", maxKeySets);
    }
    keySets++;
    return null;
  }

  void removeKeySet() {
    keySets--;
  }

  /**
   * Signals a refusal, without the engine lock. Callers that outpace the callback scheduler get it
   * on their own thread, because its queue would otherwise fill the heap.
   */
  void signalRefusal(Executor callbacks, Runnable signal) {
    if (queuedRefusals.get() >= MAX_QUEUED_REFUSALS
        && excessRefusals.incrementAndGet() % MAX_DIRECT_REFUSALS != 0) {
      signal.run();
      return;
    }
    queuedRefusals.incrementAndGet();
    callbacks.execute(
        () -> {
          queuedRefusals.decrementAndGet();
          signal.run();
        });
  }
}
