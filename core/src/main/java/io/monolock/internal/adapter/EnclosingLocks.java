// SPDX-License-Identifier: Apache-2.0
package io.monolock.internal.adapter;

import org.jspecify.annotations.Nullable;
import reactor.core.Disposable;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.ContextView;

/** The locks around a subscription, which the engine puts into the context of every body. */
public interface EnclosingLocks {

  /** Returns the locks around a subscriber, or null outside a body. */
  static @Nullable EnclosingLocks of(ContextView context) {
    return context.getOrDefault(EnclosingLocks.class, null);
  }

  /** Returns whether the innermost lock is valid. A context can outlast its body. */
  boolean isHeld();

  /** Returns how many of the scopes hold a lock for a single result of the request. */
  int singleResultsOf(LockedRequest request);

  /** Returns the innermost locker's {@code publishOn} scheduler, with delays on its timer. */
  Scheduler scheduler();

  /**
   * Postpones the release of every enclosing scope, but not its result, until the returned object
   * is disposed.
   *
   * @param onLoss called for each of the locks that is lost before then, or already was
   */
  Disposable keep(Runnable onLoss);
}
