// SPDX-License-Identifier: Apache-2.0
package io.monolock.engine.runtime;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The monitor that guards all queue, lease and timer state of one locker.
 *
 * <p>Each event (a request, a cancellation, a store response, a timeout) is handled in one atomic
 * <em>transition</em>, passed to {@link #run} or {@link #call}. A transition must be short, because
 * it delays every key of the locker. It may read the clock, but must not call the store, a
 * subscriber, an observer, a retry spec, a scheduler or a logger. It registers such calls with
 * {@link #afterUnlock} instead.
 *
 * <p>The thread that ran a transition runs its deferred actions, in order. Actions of different
 * transitions are not ordered with respect to each other.
 */
public final class EngineLock {

  private static final Logger LOG = LoggerFactory.getLogger(EngineLock.class);

  private final Object monitor = new Object();
  private int depth;
  private @Nullable List<Runnable> deferred;

  /** Runs a transition and then its deferred actions. A nested call joins the outer transition. */
  public void run(Runnable transition) {
    List<Runnable> actions = null;
    try {
      synchronized (monitor) {
        depth++;
        try {
          transition.run();
        } finally {
          actions = exit();
        }
      }
    } finally {
      runAll(actions);
    }
  }

  /** Like {@link #run}, but returns the result of the transition. */
  public <T> T call(Supplier<T> transition) {
    List<Runnable> actions = null;
    try {
      synchronized (monitor) {
        depth++;
        try {
          return transition.get();
        } finally {
          actions = exit();
        }
      }
    } finally {
      runAll(actions);
    }
  }

  /** Defers an action until the current transition has released the lock. */
  public void afterUnlock(Runnable action) {
    assertHeld();
    if (deferred == null) {
      deferred = new ArrayList<>(4);
    }
    deferred.add(action);
  }

  /** Fails outside a transition if assertions are enabled, as they are in tests. */
  public void assertHeld() {
    assert isHeldByCurrentThread() : "the engine lock is not held";
  }

  public boolean isHeldByCurrentThread() {
    return Thread.holdsLock(monitor);
  }

  /** Leaves a transition, and returns the deferred actions if it was the outermost one. */
  private @Nullable List<Runnable> exit() {
    if (--depth > 0) {
      return null;
    }
    List<Runnable> actions = deferred;
    deferred = null;
    return actions;
  }

  private static void runAll(@Nullable List<Runnable> actions) {
    for (int i = 0; actions != null && i < actions.size(); i++) {
      runDeferred(actions.get(i));
    }
  }

  private static void runDeferred(Runnable action) {
    try {
      action.run();
    } catch (Throwable e) {
      LOG.error("Unexpected exception in a deferred action of the locker", e);
    }
  }
}
